package master

import (
	"context"
	"fmt"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/ownership"
	"github.com/scagent/scagent/tasks/master/internal/refusal"
)

// A change can replace the number in a shared limit. As after any change, the waiting tasks go
// through the pacing again (run_change.go), and then queue for their new limits.

// runsPerChange is how many runs ChangeLimit stores and applies in one step. A backlog may consist
// of a million single tasks, and other requests need the lock in between.
const runsPerChange = 1000

// ChangeLimit gives a new number to all of an owner's unfinished jobs and schedules that have a
// limit with the same name and duration. It returns how many jobs have such a limit. After an
// error, some of them may have been changed, and it is safe to call it again.
func (m *Master) ChangeLimit(ctx context.Context, owner ownership.Identity, limit tasks.Limit) (int, error) {
	c := tasks.Change{Limit: limit}
	if err := c.Validate(); err != nil {
		return 0, err
	}

	jobs := map[tasks.ID]bool{}
	for part := range slices.Chunk(m.limitedRunsOf(owner), runsPerChange) {
		err := m.change(ctx, c, func() (runs []*Run, _ error) {
			for _, r := range part {
				if r.phase.IsOpen() && slices.ContainsFunc(r.limitsLocked(), isReplacedBy(limit)) {
					runs = append(runs, r)
					jobs[jobID(r.id, r.Options)] = true
				}
			}
			return runs, nil
		})
		if err != nil {
			return 0, err
		}
	}

	return len(jobs), nil
}

// limitedRunsOf returns an owner's open runs that have any limits. The oldest come first, because
// they are the next to start.
func (m *Master) limitedRunsOf(owner ownership.Identity) (runs []*Run) {
	add := func(r *Run) {
		if r.Options.Limits != "" && r.phase.IsOpen() && owner.Owns(r.Options.Owner, r.Options.From) {
			runs = append(runs, r)
		}
	}

	m.mu.Lock()
	for _, r := range m.runs {
		add(r)
	}
	for _, t := range m.tasks {
		if m.runs[t.run.id] == nil { // m.runs omits most single-task runs
			add(t.run)
		}
	}
	m.mu.Unlock()

	slices.SortFunc(runs, func(a, b *Run) int { return a.id.Compare(b.id) })
	return runs
}

// isReplacedBy returns a function that reports whether a limit has the same name and duration as
// next.
func isReplacedBy(next tasks.Limit) func(tasks.Limit) bool {
	return func(l tasks.Limit) bool { return l.Name == next.Name && l.Per == next.Per }
}

// limitsWithLocked returns the limits that r has after a change, in the format of Options.Limits.
// It returns an error if r has no limit with the name and duration of next.
func (r *Run) limitsWithLocked(next tasks.Limit) (string, error) {
	limits := r.limitsLocked()
	job := jobID(r.id, r.Options)
	if len(r.tasks) == 1 && !r.several && job == r.id {
		job = r.tasks[0].ID // users know a single task by its own id
	}

	switch {
	case len(limits) == 0:
		return "", refusal.Error(fmt.Sprintf("%s has no -limit, and a change can't add one; hint: to run fewer of its tasks at once, use -j", job.Short()))
	case !slices.ContainsFunc(limits, isReplacedBy(next)):
		return "", refusal.Error(fmt.Sprintf("%s has no limit with the name and duration of %s; hint: change only the number in one of its limits: %s",
			job.Short(), next, r.limitsTextLocked()))
	}

	others := slices.DeleteFunc(limits, isReplacedBy(next))
	return tasks.FormatLimits(append(others, next)), nil
}
