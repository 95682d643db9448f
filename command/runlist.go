package command

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/top"
	"github.com/scagent/scagent/tasks"
)

// leastWidth is the smallest width to which tables are shortened.
const leastWidth = 100

// taskTable is a table of tasks and runs. The line of a run with one task is about that task.
type taskTable struct {
	now   time.Time
	width int // largest width in characters; 0: no limit, as for output that programs read
	rows  table
}

// The columns of a taskTable.
const (
	columnCommand = 1
	columnInput   = 2
	columnDetails = 7
)

func (t *taskTable) task(k *api.TaskStatus) {
	t.add(k.ID, cmp.Or(k.Name, k.Command, string(k.Kind)), k.Input, string(k.State), k.Worker, k.QueuedAt, runTime(k, t.now), details(k))
}

func (t *taskTable) run(r *api.RunSummary) {
	if r.Task != nil && !r.Several {
		t.task(r.Task)
		return
	}
	lasted := "-"
	if r.StartedAt != nil {
		lasted = durationText(cmp.Or(r.FinishedAt, &api.Time{Time: t.now}).Sub(r.StartedAt.Time))
	}
	text := taskTotals(r, t.now)
	if r.Waits != "" && r.Running == 0 {
		text += "; " + r.Waits
	}
	t.add(r.Run, cmp.Or(r.Name, r.Command), "", string(top.StateOf(r)), "", r.QueuedAt, lasted, text)
}

func (t *taskTable) add(id tasks.ID, command, input, state, worker string, queued *api.Time, took, details string) {
	age := "-"
	if queued != nil {
		age = ageText(t.now.Sub(queued.Time))
	}
	shown := id.Short()
	if t.width == 0 { // grep has to find the id that submit printed
		shown = id.String()
	}
	row := []string{shown, command, input, state, worker, age, took, details}
	for i := range row {
		row[i] = cmp.Or(clean(row[i]), "-")
	}
	t.rows = append(t.rows, row)
}

// String returns the table. Long commands, inputs and details are shortened to make it fit. Without
// inputs it has no column for them.
func (t *taskTable) String() string {
	all := append(table{{"ID", "COMMAND", "INPUT", "STATE", "WORKER", "AGE", "TOOK", "DETAILS"}}, t.rows...)
	least := map[int]int{columnCommand: 16, columnInput: 10, columnDetails: 30}
	if !slices.ContainsFunc(t.rows, func(row []string) bool { return row[columnInput] != "-" }) {
		for i := range all {
			all[i] = slices.Delete(all[i], columnInput, columnInput+1)
		}
		least = map[int]int{columnCommand: 16, columnDetails - 1: 30}
	}
	if t.width > 0 {
		all.shortenTo(max(t.width, leastWidth), least)
	}
	return all.String()
}

// shortenTo shortens cells until no line is longer than the number of characters, beginning with the widest
// column. least has the columns that may be shortened, with their smallest widths.
func (t table) shortenTo(characters int, least map[int]int) {
	widths, line := make([]int, len(t[0])), -2
	for i := range widths {
		for _, row := range t {
			widths[i] = max(widths[i], utf8.RuneCountInString(row[i]))
		}
		line += widths[i] + 2
	}
	for ; line > characters; line-- {
		widest := -1
		for i, n := range least {
			if widths[i] > n && (widest < 0 || widths[i] > widths[widest] || widths[i] == widths[widest] && i > widest) {
				widest = i
			}
		}
		if widest < 0 {
			break
		}
		widths[widest]--
	}
	for i := range least {
		for _, row := range t {
			if utf8.RuneCountInString(row[i]) > widths[i] {
				row[i] = shorten(row[i], widths[i]-1)
			}
		}
	}
}

// details returns what a task waits for, or how it failed.
func details(k *api.TaskStatus) string {
	text := cmp.Or(k.Waits, whyCancelled(k))
	if k.State.Final() && exitStatus(k) != exitOK && !cancelled(k) { // else the state says it
		text = causeAndLine(k)
	}
	if k.State == tasks.StateQueued || k.Attempt < 2 {
		return text
	}
	return joinNonEmpty(": ", fmt.Sprint("attempt ", k.Attempt), text)
}

// taskTotals returns how many tasks of a run are in which state, and an estimate of the time left.
func taskTotals(r *api.RunSummary, now time.Time) string {
	more := ""
	if r.Growing {
		more = "+"
	}
	parts := []string{fmt.Sprintf("%d/%d%s done", r.Done, r.Count, more)}
	for _, p := range []struct {
		n    int
		word string
	}{{r.Failed, "failed"}, {r.Lost, "lost"}, {r.Cancelled, "cancelled"}, {r.Running, "running"}} {
		if p.n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", p.n, p.word))
		}
	}
	if r.Interrupted {
		parts = append(parts, "interrupted")
	}
	ended := r.Count - r.Queued - r.Running
	if ended > 0 && ended < r.Count && !r.Growing && r.StartedAt != nil {
		since := now.Sub(r.StartedAt.Time)
		left := time.Duration(float64(since) / float64(ended) * float64(r.Count-ended))
		parts = append(parts, shortDuration(left.Round(time.Second))+" left")
	}
	return strings.Join(parts, ", ")
}

// ageText returns how long ago something was, in one unit.
func ageText(d time.Duration) string {
	d = max(0, d) // clocks of two hosts may differ
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%ds", d/time.Second)
	case d < time.Hour:
		return fmt.Sprintf("%dm", d/time.Minute)
	case d < 48*time.Hour:
		return fmt.Sprintf("%dh", d/time.Hour)
	}
	return fmt.Sprintf("%dd", d/(24*time.Hour))
}

// runTime returns how long a task ran, or has run so far.
func runTime(k *api.TaskStatus, now time.Time) string {
	switch {
	case k.StartedAt == nil:
	case k.FinishedAt != nil:
		return durationText(k.FinishedAt.Sub(k.StartedAt.Time))
	case k.State == tasks.StateRunning:
		return durationText(now.Sub(k.StartedAt.Time))
	}
	return "-"
}

// durationText returns a duration for a table.
func durationText(d time.Duration) string {
	d = max(0, d) // clocks of two hosts may differ
	if d < time.Minute {
		return d.Round(time.Millisecond).String()
	}
	return shortDuration(d.Round(time.Second))
}
