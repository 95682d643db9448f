package master

import (
	"slices"

	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/store/release"
)

// OlderWorkers lists the workers that may get tasks of a detached run, but are too old to finish
// them while this master is away. It returns "" if there are none.
func (r *Run) OlderWorkers() string {
	if !r.Options.Detached {
		return ""
	}

	r.m.mu.Lock()
	defer r.m.mu.Unlock()

	var older []*schedule.Worker
	for _, w := range r.m.roster.workers {
		isOlder := w.Info.Known && !w.Release().Has(release.DetachedAttempts)
		if w.Listed && isOlder && r.mayUseLocked(&w.Worker) {
			older = append(older, &w.Worker)
		}
	}

	schedule.SortWorkers(older)
	return joinNames(older)
}

// mayUseLocked reports whether w may get a task of r. The tasks of a batch have targets of their own, which may be
// only on disk, so every worker counts.
func (r *Run) mayUseLocked(w *schedule.Worker) bool {
	if r.FromInputs() {
		return true
	}

	return slices.ContainsFunc(r.tasks, func(t *task) bool {
		switch {
		case t == nil || t.state().Final():
			return false
		case t.Bound != nil:
			return t.Bound == w
		}
		return t.Class.Matches(w)
	})
}
