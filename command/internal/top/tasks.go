package top

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/gdamore/tcell/v3"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
)

// task is a row of the tasks' pane.
type task struct {
	*api.TaskStatus
	why  string // what it is waiting for, or how it failed
	slow bool   // it has run much longer than the job's other tasks did

	usage *api.TaskUsage // nil if unknown, or if the task isn't running
}

// tabs lists the states that the tasks pane can be filtered by. "" means all states, and failed
// includes lost.
var tabs = []tasks.State{"", tasks.StateRunning, tasks.StateFailed, tasks.StateQueued, tasks.StateDone, tasks.StateCancelled}

// A running task is slow if it has run for more than leastSlow, and for more than slowFactor times the median
// time of the done tasks of its run. At least slowSample tasks must be done.
const (
	slowFactor = 3
	slowSample = 3
	leastSlow  = 2 * time.Second
)

// statuses returns what is known of the tasks of the selected run.
func (m *model) statuses() []api.TaskStatus {
	if r := m.run(); r != nil && r.singleTask() != nil {
		return []api.TaskStatus{*r.singleTask()}
	}
	if m.overview == nil {
		return nil
	}
	return m.overview.Tasks
}

// showTasks builds the rows for the tasks of the selected job: failed tasks first, then running
// tasks, longest first, then the rest.
func (m *model) showTasks(now time.Time) {
	l := &m.lists[paneTasks]
	r := m.run()
	var id tasks.ID
	if r != nil {
		id = r.Run
		r.failure = ""
	}
	if id != m.tasksOf {
		m.tasksOf = id
		m.overview = nil
		m.answered[paneTasks] = lastAnswer{}
		*l = list{filter: l.filter}
	}

	all := m.statuses()
	median := medianTime(all)
	l.unfiltered = nil
	for i := range all {
		t := &task{TaskStatus: &all[i], why: m.explain(&all[i])}
		ran := t.ran(now)
		isOverdue := median > 0 && ran > leastSlow && ran > slowFactor*median
		t.slow = t.State == tasks.StateRunning && !t.Stopping && isOverdue
		if t.State == tasks.StateRunning {
			t.usage = m.usages[t.ID]
		}
		if m.tab == 0 || t.group() == tabs[m.tab] {
			l.unfiltered = append(l.unfiltered, t)
		}
	}

	slices.SortStableFunc(l.unfiltered, func(a, b row) int {
		t, u := a.(*task), b.(*task)
		order := cmp.Compare(t.rank(), u.rank())
		if t.State == tasks.StateRunning && u.State == tasks.StateRunning {
			order = cmp.Compare(u.ran(now), t.ran(now))
		}
		return cmp.Or(order, cmp.Compare(t.Index, u.Index))
	})
	l.applyFilter()

	if len(l.rows) > 1 && !r.Found {
		if t := l.rows[0].(*task); t.group() == tasks.StateFailed {
			r.failure = fmt.Sprintf("%s on %s: %s", t.name(), cmp.Or(t.Worker, "no worker"), t.why)
		}
	}
}

// medianTime returns the median time of the tasks that are done, or 0 if they are too few.
func medianTime(all []api.TaskStatus) time.Duration {
	var took []time.Duration
	for i := range all {
		if t := &all[i]; t.State == tasks.StateDone && t.StartedAt != nil && t.FinishedAt != nil {
			took = append(took, t.FinishedAt.Sub(t.StartedAt.Time))
		}
	}
	if len(took) < slowSample {
		return 0
	}

	slices.Sort(took)
	return max(time.Millisecond, took[len(took)/2])
}

// group returns the state of the task, but failed if the task was lost.
func (t *task) group() tasks.State {
	if t.State == tasks.StateLost {
		return tasks.StateFailed
	}
	return t.State
}

// rank orders tasks by state: failed ones come first, the others in the order of tabs.
func (t *task) rank() int {
	if t.group() == tasks.StateFailed {
		return 0
	}
	return slices.Index(tabs, t.State)
}

// ran is how long a task ran, or has run by now.
func (t *task) ran(now time.Time) time.Duration {
	if t.Phase != "" {
		return 0
	}
	return elapsed(t.StartedAt, t.FinishedAt, now)
}

// stateText returns the phase of a task that has one, and otherwise its state.
func (t *task) stateText() string { return cmp.Or(string(t.Phase), string(t.State)) }

// elapsed returns the time between from and to, or between from and now if to is nil. It returns 0
// if from is nil.
func elapsed(from, to *api.Time, now time.Time) time.Duration {
	if from == nil {
		return 0
	}
	return cmp.Or(to, &api.Time{Time: now}).Sub(from.Time)
}

// name identifies the task within its job, by its input or else its number.
func (t *task) name() string { return cmp.Or(t.Input, fmt.Sprintf("#%d", t.Index+1)) }

// label describes the task in a question to the user, by its input, name, command or kind.
func (t *task) label() string { return cmp.Or(t.Input, t.Name, t.Command, string(t.Kind)) }

func (t *task) id() string { return t.ID.String() }

func (t *task) texts() []string {
	return []string{t.Worker, string(t.State), t.Input, t.Command, t.why}
}

func (t *task) style() tcell.Style {
	switch {
	case t.group() == tasks.StateFailed:
		return styleBad
	case t.slow || t.State == tasks.StateQueued && !t.Wait.OnTime():
		return styleWarn
	case t.State == tasks.StateRunning:
		return styleGood
	}
	return styleFaint
}

func (t *task) cells(now time.Time) []string {
	lasted := "-"
	switch {
	case t.Phase != "":
	case t.StartedAt != nil && t.State != tasks.StateQueued:
		lasted = durationText(t.ran(now))
	case t.QueuedAt != nil && !t.State.Final():
		lasted = durationText(now.Sub(t.QueuedAt.Time))
	}

	why := render.JoinNonEmpty(": ", t.starts(), t.why)
	if t.slow {
		why = "much slower than other tasks"
	}
	return []string{t.stateText(), cmp.Or(t.Worker, "-"), lasted, t.Input, why}
}

func (t *task) detail(now time.Time) string {
	text := fmt.Sprintf("task %s %s", t.ID.Short(), t.State)
	if t.Worker != "" {
		text += " on " + t.Worker
	}
	if t.StartedAt != nil && t.State != tasks.StateQueued {
		word := " for "
		if t.State.Final() {
			word = " after "
		}
		text += word + durationText(t.ran(now))
	}
	text = render.JoinNonEmpty(", ", text, t.starts())
	return sentences(text, capitalized(t.why), render.UsageLine(t.usage), cmp.Or(t.Command, string(t.Kind)))
}

// starts says how often the task has started, unless this is the first time.
func (t *task) starts() string {
	switch {
	case t.EarlierStarts == 0, t.State == tasks.StateQueued:
		return ""
	case t.EarlierStarts >= tasks.MaxPast:
		return "started many times"
	}
	return fmt.Sprintf("started %d times", t.EarlierStarts+1)
}
