package top

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gdamore/tcell/v3"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/tasks/exec/fitness"
)

// member is a row of the members' pane.
type member struct {
	api.Member
	cpus  int
	load  float64
	rank  int
	note  string // what it is doing, or why it gets no work
	color tcell.Style
}

// Members are sorted by these ranks, so that those in trouble come first.
const (
	rankTrouble = iota
	rankUsual
	rankIdle // gets no work on purpose
	rankGone
)

// overload is the load average per CPU above which a worker is marked as slow.
const overload = 1.5

const suspectNote = "suspect: it did not answer just now"

// membersOf returns the rows for the members pane, starting with the members that need attention.
func membersOf(ms []api.Member) []row {
	rows := make([]row, len(ms))
	for i := range ms {
		rows[i] = memberOf(&ms[i])
	}

	slices.SortFunc(rows, func(a, b row) int {
		k, l := a.(*member), b.(*member)
		return cmp.Or(cmp.Compare(k.rank, l.rank), strings.Compare(k.Name, l.Name), strings.Compare(k.ID, l.ID))
	})
	return rows
}

func memberOf(m *api.Member) *member {
	k := &member{Member: *m, rank: rankUsual}

	var facts struct {
		CPUs int     `json:"cpus"`
		Load float64 `json:"load"`
	}
	if json.Unmarshal(m.Facts, &facts) == nil { // another program may send anything
		k.cpus = facts.CPUs
		k.load = facts.Load
	}
	k.Data = nil
	k.Facts = nil // not needed any more, and they add up in a large pool

	mark := func(rank int, style tcell.Style, note string) {
		k.rank = rank
		k.color = style
		k.note = note
	}
	noWork := func(rank int, style tcell.Style, why string) { mark(rank, style, "no work: "+cmdmsg.Summary(why)) }

	isWorker := slices.Contains(m.Roles, "worker")
	switch {
	case m.Status == "failed":
		noWork(rankTrouble, styleBad, "it does not answer")
	case m.Status == "left":
		noWork(rankGone, styleFaint, "it has left")
	case m.Status == "external":
		noWork(rankGone, styleFaint, "it runs another program")
	case !isWorker && m.Status == "suspect":
		mark(rankTrouble, styleWarn, suspectNote)
	case !isWorker && slices.Contains(m.Roles, "master"):
		mark(rankIdle, styleFaint, "submits tasks")
	case !isWorker:
		mark(rankIdle, styleFaint, "helps members join")
	case fitness.IsPause(m.Reason):
		noWork(rankIdle, styleWarn, m.Reason)
	case m.Reason != "":
		noWork(rankTrouble, styleBad, m.Reason)
	case !m.Available:
		noWork(rankIdle, styleWarn, "taken out of use, or draining")
	case m.Status == "suspect":
		mark(rankTrouble, styleWarn, suspectNote)
	case k.cpus > 0 && k.load > overload*float64(k.cpus):
		mark(rankTrouble, styleWarn, fmt.Sprintf("slow: load %s on %d CPUs", loadText(k.load), k.cpus))
	case m.Busy >= m.Slots:
		k.note = "all slots busy"
	case m.Busy > 0:
		k.note = "working"
	default:
		k.color = styleFaint
		k.note = "free"
	}
	return k
}

// slots counts the busy and total slots of the workers that accept tasks. without is the number of
// workers that accept none.
func (m *model) slots() (busy, all, without int) {
	for _, r := range m.lists[paneMembers].unfiltered {
		switch k := r.(*member); {
		case k.rank == rankGone || !slices.Contains(k.Roles, "worker"):
		case k.Status == "failed" || k.Reason != "" || !k.Available:
			without++
		default:
			busy = busy + k.Busy
			all = all + k.Slots
		}
	}
	return busy, all, without
}

func (k *member) id() string { return k.ID }

func (k *member) texts() []string {
	return []string{k.Name, k.Addr, k.Status, k.note, strings.Join(k.Roles, ",")}
}

func (k *member) style() tcell.Style { return k.color }

func (k *member) cells(time.Time) []string {
	slots, load := "-", "-"
	if slices.Contains(k.Roles, "worker") && k.rank != rankGone {
		slots = fmt.Sprintf("%d/%d", k.Busy, k.Slots)
	}
	if k.cpus > 0 && k.rank != rankGone {
		load = fmt.Sprintf("%s/%d", loadText(k.load), k.cpus)
	}
	return []string{k.Name, strings.Join(k.Roles, ","), slots, load, k.note}
}

func (k *member) detail(time.Time) string {
	text := fmt.Sprintf("%s at %s, port %d, %s, version %s", k.Name, k.Addr, k.Port, k.Status, cmp.Or(k.Version, "unknown"))
	if k.Self {
		text += ", this agent"
	}
	if has := k.Resources.Rounded(); has != "" {
		text += ", has " + has
	}

	relay, doctor := "", ""
	if k.Relay != "" {
		relay = "Other hosts reach it through " + k.Relay
	}
	if k.Reason != "" {
		doctor = "For details, run scagent doctor on that host"
	}
	return sentences(text, capitalized(k.note), relay, doctor)
}

func loadText(load float64) string {
	if load >= 10 {
		return fmt.Sprintf("%.0f", load)
	}
	return fmt.Sprintf("%.1f", load)
}
