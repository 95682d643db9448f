package top

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gdamore/tcell/v3"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// run is a row in the jobs pane. The API calls a job a run.
type run struct {
	*api.RunSummary
	state   tasks.State
	rate    float64 // tasks ending per second; negative if unknown
	why     string  // why it is waiting or, for a single task, why that failed
	failure string  // why its first failed task failed; set only for a selected multi-task job
}

// runsOf returns the rows for the jobs pane: running jobs first, then queued jobs, then the rest.
func (m *model) runsOf(list []api.RunSummary, now time.Time) []row {
	rows := make([]row, len(list))
	old := m.pace
	m.pace = make(map[tasks.ID]*pace, len(list))

	for i := range list {
		r := &run{RunSummary: &list[i], state: StateOf(&list[i]), rate: -1, why: cmdmsg.Summary(list[i].Waits)}
		if t := r.singleTask(); t != nil {
			r.why = m.explain(t)
		}
		firstTasksRun := r.Count > 1 && r.Running > 0 && r.ended() == 0
		if firstTasksRun && r.Preparing == 0 {
			r.why = "" // it is normal for tasks to wait behind others of the same job
		}
		if r.Stopping {
			r.why = "stopping"
		}

		switch {
		case r.StartedAt == nil || r.Count < 2 || r.Held:
		case r.FinishedAt != nil && r.Retries != nil: // no rate, because its time includes the gaps between retries
		case r.FinishedAt == nil:
			p := old[r.Run]
			if p == nil || p.heldSeconds != r.HeldSeconds {
				p = r.startPace(now)
			}
			m.pace[r.Run] = p
			r.rate = p.rate(now, r.ended())
		default:
			r.rate = perSecond(r.ended(), r.FinishedAt.Sub(r.StartedAt.Time))
		}
		rows[i] = r
	}

	order := map[tasks.State]int{tasks.StateRunning: -2, tasks.StateQueued: -1}
	slices.SortFunc(rows, func(a, b row) int {
		r, s := a.(*run), b.(*run)
		return cmp.Or(cmp.Compare(order[r.state], order[s.state]), s.Run.Compare(r.Run))
	})
	return rows
}

// StateOf returns the state of a run. Lost tasks count as failed.
func StateOf(r *api.RunSummary) tasks.State {
	switch {
	case r.Running > 0 || r.FinishedAt == nil && r.Queued < r.Count:
		return tasks.StateRunning
	case r.FinishedAt == nil:
		return tasks.StateQueued
	case r.Found:
		return tasks.StateDone
	case r.Failed+r.Lost > 0:
		return tasks.StateFailed
	case r.Cancelled > 0, r.Interrupted:
		return tasks.StateCancelled
	}
	return tasks.StateDone
}

// singleTask returns the task of a run that was submitted as a single task, otherwise nil.
func (r *run) singleTask() *api.TaskStatus {
	if r.Several {
		return nil
	}
	return r.Task
}

// ended returns how many tasks of the run have ended.
func (r *run) ended() int { return r.Count - r.Queued - r.Running }

// failed returns how many tasks have failed or were lost.
func (r *run) failed() int { return r.Failed + r.Lost }

// hasProblems reports whether the job has failures that matter. They don't matter if the job has
// halted after enough successes.
func (r *run) hasProblems() bool { return r.failed() > 0 && !r.Found }

// retriesOf returns the ids of the retries of a job.
func retriesOf(r *api.RunSummary) []tasks.ID {
	if r.Retries == nil {
		return nil
	}
	return *r.Retries
}

// label returns the job's name, or else its command.
func (r *run) label() string { return cmp.Or(r.Name, r.Command) }

func (r *run) id() string { return r.Run.String() }

func (r *run) texts() []string {
	texts := []string{r.Name, r.Command, string(r.state), r.why, r.id()}
	if t := r.singleTask(); t != nil { // users know a single-task job by its task's ID
		texts = append(texts, t.ID.String())
	}
	return texts
}

// badShare is the threshold for showing a job in red: at least one in this many of its ended tasks
// has failed.
const badShare = 10

func (r *run) style() tcell.Style {
	switch {
	case r.hasProblems() && r.failed()*badShare >= r.ended():
		return styleBad
	case r.hasProblems() || r.state == tasks.StateQueued && !r.Wait.OnTime():
		return styleWarn
	case r.state == tasks.StateRunning:
		return styleGood
	}
	return styleFaint
}

func (r *run) cells(now time.Time) []string {
	more, rate, failed := "", "", ""
	if r.Growing {
		more = "+"
	}
	if r.rate >= 0 && r.ended() >= leastEnded {
		rate = rateText(r.rate)
	}
	if r.failed() > 0 {
		failed = fmt.Sprint(r.failed())
	}

	lasted := elapsed(cmp.Or(r.StartedAt, r.QueuedAt), r.FinishedAt, now)
	return []string{string(r.state), fmt.Sprintf("%d/%d%s", r.ended(), r.Count, more), failed, rate, durationText(lasted), r.label(), r.why}
}

func (r *run) detail(now time.Time) string {
	text := fmt.Sprintf("job %s: %s", r.ShownID().Short(), r.counts())
	if n := len(retriesOf(r.RunSummary)); n > 0 {
		text += fmt.Sprintf(", %d %s", n, phrase.Plural(n, "retry", "retries"))
	}
	text += render.Prefixed(", ", r.settings())
	hasSteadyRate := !r.Growing && r.rate > 0 && r.ended() >= leastEnded
	if r.state == tasks.StateRunning && hasSteadyRate {
		left := float64(r.Count-r.ended()) / r.rate
		text += ", about " + durationText(time.Duration(left*float64(time.Second))) + " left"
	}
	if r.FinishedAt != nil {
		text += ", finished " + durationText(now.Sub(r.FinishedAt.Time)) + " ago"
	}
	return sentences(text, capitalized(r.why), r.failure, r.Name, r.Command)
}

// counts says how many tasks of a run are in which state.
func (r *run) counts() string {
	var parts []string
	for _, c := range []struct {
		n    int
		word string
	}{{r.Running - r.Preparing, "running"}, {r.Preparing, "preparing"}, {r.Failed, "failed"}, {r.Lost, "lost"}, {r.Queued, "queued"}, {r.Done, "done"}, {r.Cancelled, "cancelled"}} {
		if c.n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", c.n, c.word))
		}
	}
	return strings.Join(parts, ", ")
}

// paceWindow is the time between two samples of a job's progress. The rate is measured from the
// second-to-last sample, so it usually covers one to two paceWindows.
const paceWindow = 5 * time.Second

// leastEnded is how many of a job's tasks must have ended before its rate is shown.
const leastEnded = 3

// pace measures how fast the tasks of a run end.
type pace struct {
	from, next  sample  // the starting points of this measurement and the next
	heldSeconds float64 // the job's HeldSeconds; if that changes, the samples are invalid
}

type sample struct {
	at    time.Time
	ended int
}

// newPace returns a pace that measures from start, when no task had ended yet.
func newPace(start time.Time) *pace { return &pace{from: sample{at: start}, next: sample{at: start}} }

// startPace starts measuring the job's rate, leaving out any time for which the job was held. If
// that time is known, the measurement covers the job's past too. Otherwise it starts now.
func (r *run) startPace(now time.Time) *pace {
	current := sample{now, r.ended()}
	p := &pace{from: current, next: current}
	if start, ok := r.RateStart(); ok {
		p = newPace(start)
	}

	p.heldSeconds = r.HeldSeconds
	return p
}

// rate records how many tasks have ended by now, and returns how many end per second.
func (p *pace) rate(now time.Time, ended int) float64 {
	if now.Sub(p.next.at) >= paceWindow {
		p.from, p.next = p.next, sample{now, ended}
	}
	return perSecond(ended-p.from.ended, now.Sub(p.from.at))
}

// perSecond returns the rate of n in d. The rate is -1 if d is not above 0.
func perSecond(n int, d time.Duration) float64 {
	if d <= 0 {
		return -1
	}
	return float64(n) / d.Seconds()
}

func rateText(rate float64) string {
	switch {
	case rate == 0:
		return "0/s"
	case rate < 1.0/60:
		return fmt.Sprintf("%.1f/h", rate*3600)
	case rate < 1:
		return fmt.Sprintf("%.1f/m", rate*60)
	case rate < 10:
		return fmt.Sprintf("%.1f/s", rate)
	}
	return fmt.Sprintf("%.0f/s", rate)
}

// durationText formats d with one or two units, in at most six characters. A negative duration,
// which differing clocks can cause, is shown as zero.
func durationText(d time.Duration) string {
	d = max(0, d)
	switch {
	case d < 10*time.Second:
		return fmt.Sprintf("%.1fs", d.Truncate(100*time.Millisecond).Seconds())
	case d < time.Minute:
		return fmt.Sprintf("%ds", d/time.Second)
	case d < time.Hour:
		return fmt.Sprintf("%dm%02ds", d/time.Minute, d%time.Minute/time.Second)
	case d < 24*time.Hour:
		return fmt.Sprintf("%dh%02dm", d/time.Hour, d%time.Hour/time.Minute)
	}
	return fmt.Sprintf("%dd%02dh", d/(24*time.Hour), d%(24*time.Hour)/time.Hour)
}
