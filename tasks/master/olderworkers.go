package master

import (
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/store/release"
)

// OlderWorkers names the workers that may get tasks of a detached run, and are too old to finish them while this master is
// away. It returns "" if there are none.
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

// addTempCause completes the outcome of a worker that is too old to report a missing temporary file. Such a worker has
// asked this node for the file.
func (a *attempt) addTempCause(o *tasks.Outcome) {
	isUnexplained := o.Code == tasks.Internal && o.Fault == tasks.FaultStart && o.Cause == nil
	if !isUnexplained || a.worker().Release().Has(release.TempFiles) {
		return
	}

	r := a.t.run
	if r.startRecordLocked() == nil || r.m.cfg.TempFiles == nil {
		return
	}

	for _, file := range a.t.tempInputs {
		if o.Cause = r.m.cfg.TempFiles.Unsupplied(&tasks.Content{Blob: file.blob, Holder: file.holder}); o.Cause != nil {
			return
		}
	}
	if r.recoveriesLocked() != nil { // the file may have been replaced after the offer
		o.Cause = &tasks.Cause{Code: tasks.CauseTempLost}
	}
}
