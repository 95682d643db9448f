package master

import (
	"bytes"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
	"github.com/scagent/scagent/tasks/programs"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/store/release"
	"github.com/scagent/scagent/tasks/wire"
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

// needsNewerWorkerForBash reports whether the command of t needs bash, but its worker is so old
// that it runs all commands with sh.
func (t *task) needsNewerWorkerForBash() bool {
	if t.worker().Release().Has(release.ShellChoice) {
		return false
	}

	what, err := wire.DecodeTask(t.Spec)
	return err == nil && programs.NeedsBash(&what)
}

// noteOlderShell sets tasks.Cause.BashSyntax in a successful result if the command uses bash
// syntax, and the worker is too old to report that itself.
func (t *task) noteOlderShell(r *tasks.Result) {
	if r.State != tasks.StateDone || r.Reused || r.Kind.ReturnsValue() || t.worker() == nil || t.worker().Release().Has(release.ShellChoice) {
		return
	}

	what, _ := wire.DecodeTask(t.Spec) // after an error, the command is empty
	if constructs := programs.BashSyntax(&what); len(constructs) > 0 {
		cause := r.Cause.OrZero()
		cause.BashSyntax = constructs[0]
		r.Cause = &cause
	}
}
