package master

import (
	"context"
	"fmt"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/internal/wording"
	"github.com/scagent/scagent/tasks/schedule"
)

// Choice is the verdict of a dry run for one worker.
type Choice struct {
	Worker dispatch.Worker
	Takes  bool   // the worker could get the task
	Why    string // why it could or couldn't
	TooOld bool   // it couldn't, because its release is too old
}

// DryRun reports for each worker whether it could get the task. If Submit would fail because too
// few workers match, DryRun returns that error together with the choices. For an invalid submission
// it returns only the error. It doesn't check for a duplicate key or a full queue.
func (m *Master) DryRun(ctx context.Context, s tasks.Submission) ([]Choice, error) {
	if err := s.Validate(); err != nil {
		return nil, err
	}

	search := workerSearch{isDryRun: true}
	var choices []Choice
	err := m.stepwise(ctx, func() (*pause, error) {
		c, err := m.sched.Class(&s, tasks.ID{})
		if err != nil {
			return nil, err
		}

		p, err := m.roster.searchLocked(&search, &s, c)
		choices = m.choicesLocked(&s, c, search.selection)
		return p, err
	})
	return choices, err
}

// choicesLocked returns a Choice for each worker in the pool. sel.count is 0 if the target couldn't
// be resolved.
func (m *Master) choicesLocked(s *tasks.Submission, c *schedule.Class, sel selection) []Choice {

	all := m.roster.listedLocked()
	cs := make([]Choice, len(all))
	for i, w := range all {
		choice := Choice{Worker: w.Info, Why: "not named"}
		if len(s.Target.On) == 0 || w.Named(s.Target.On) {
			choice.Takes, choice.Why = c.Judge(w)
			choice.TooOld = c.Mismatch(w).Code == tasks.MismatchTooOld
		}
		if sel.mounts.excludes(w) {
			choice.Takes = false
			choice.Why = wording.Mismatch(sel.mounts[w.ID])
		}

		onlySomeGetIt := sel.count > 0 && (sel.bound == nil || s.Target.Percent > 0)
		if choice.Takes && onlySomeGetIt {
			choice.Why += fmt.Sprintf(" (%d of the matching workers will be used)", sel.count)
		}
		cs[i] = choice
	}
	return cs
}
