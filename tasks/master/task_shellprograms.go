package master

import (
	"bytes"

	"github.com/scagent/scagent/tasks/internal/taskmeta"
	"github.com/scagent/scagent/tasks/schedule"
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
