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

// mayDecline reports whether w may return t because it lacks a program of the shell line, see package programs.
// A task comes back to such a worker only if no better one is left, and then it must run.
func (t *task) mayDecline(w *worker) bool {
	if t.Bound != nil || !bytes.Contains(t.Spec, []byte(taskmeta.Programs)) {
		return false
	}

	sched := t.run.m.sched
	return !sched.IsUnable(&t.Task, &w.Worker) && sched.HasWorker(&t.Task, schedule.Refused, &w.Worker)
}

// noteDeclined keeps the other tasks of the run from the worker of a, which lacks a program of their line.
func (a *attempt) noteDeclined() {
	if a.t.Program != nil {
		a.t.run.m.sched.Lacks(a.seat)
	}
}

// needsNewerWorkerForBash reports whether t has a line of bash, and its worker gives each line to sh.
func (t *task) needsNewerWorkerForBash() bool {
	if t.worker().Release().Has(release.ShellChoice) {
		return false
	}

	what, err := wire.DecodeTask(t.Spec)
	return err == nil && programs.NeedsBash(&what)
}

// noteOlderShell sets tasks.Cause.BashSyntax for a worker that is too old for that.
func (t *task) noteOlderShell(r *tasks.Result) {
	if r.State != tasks.StateDone || r.Reused || r.Kind.ReturnsValue() || t.worker() == nil || t.worker().Release().Has(release.ShellChoice) {
		return
	}

	what, _ := wire.DecodeTask(t.Spec) // after an error it has no line
	if constructs := programs.BashSyntax(&what); len(constructs) > 0 {
		cause := r.Cause.OrZero()
		cause.BashSyntax = constructs[0]
		r.Cause = &cause
	}
}
