package master

import (
	"bytes"
	"fmt"

	"github.com/scagent/scagent/tasks/internal/taskmeta"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// mayDecline reports whether w may hand t back if it lacks a program in the task's shell command,
// see package programs. A task only returns to such a worker when no better one is left, and the
// worker must then run it.
func (t *task) mayDecline(w *worker) bool {
	if t.Bound != nil || !bytes.Contains(t.Spec, []byte(taskmeta.Programs)) {
		return false
	}

	sched := t.run.m.sched
	return !sched.IsUnable(&t.Task, &w.Worker) && sched.HasWorker(&t.Task, schedule.Refused, &w.Worker)
}

// noteDeclined keeps the run's other tasks away from the worker of a, which lacks a program that
// their command needs.
func (a *attempt) noteDeclined() {
	if a.t.Program != nil {
		a.t.run.m.sched.Lacks(a.seat)
	}
}

// rememberMissingProgram records that the worker of a couldn't start the only task of a job, for
// noteMoveForProgram.
func (a *attempt) rememberMissingProgram(program string) {
	r, w := a.t.run, a.worker()
	if r.count == 1 && !r.FromInputs() && !w.IsSubmitterOf(&a.t.Task) {
		r.allocExtraLocked().missingProgram = fmt.Sprintf("%s is missing on %s", phrase.Shorten(program, 80), w.Info.Name)
	}
}

// noteMoveForProgram tells the followers if t is offered to the submitter's host because another
// worker lacks its program. The submitter's worker may lack it too, so the notice promises nothing.
func (t *task) noteMoveForProgram(w *worker) {
	extra := t.run.extra
	if extra == nil || extra.missingProgram == "" || !w.IsSubmitterOf(&t.Task) {
		return
	}

	extra.keptHere = "trying this host, because " + extra.missingProgram + "; hint: to use that worker, install the program there"
	t.run.noticeKeptHereLocked()
}
