package master

import (
	"cmp"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/schedule"
)

// handleOutcome handles the outcome of a, whose files have arrived. It keeps no reference to o.
func (a *attempt) handleOutcome(o *tasks.Outcome) {
	a.commitVersions(o)
	a.t.nameRemedyForLostResults(o)
	if o.Fault == tasks.FaultStart {
		a.t.verifyCheckpoint()
	}

	v := life.AfterOutcome(o, a.factsOf(o))

	if v.Reason == life.Interrupted {
		a.worker().setDraining(true)
	}
	if v.Reason.TellsOfWorker() {
		a.rateWorker(o)
	}

	a.finishWithResult(o, v)
}

// rateWorker tells the scheduler whether the task's program worked on the worker of a.
func (a *attempt) rateWorker(o *tasks.Outcome) {
	r := a.t.run
	sched := r.m.sched

	if o.Cause.Is(tasks.CauseNoProgram) {
		a.rememberMissingProgram(o.Cause.Program)
	}

	switch {
	case o.Code == tasks.OK:
		sched.Succeeded(a.seat)
		r.noteSuccessLocked(o)
	case life.IsDeclined(o):
		a.noteDeclined()
		return
	case r.FromInputs() && lacksProgram(o):
		sched.Suspect(a.seat)
	case o.Cause.Is(opaque.CauseNoModule):
		a.noteMissingModule(o)
		return
	case o.Cause.Is(opaque.CauseRaised): // an exception is a normal answer, and not the worker's fault
		return
	case missesTemp(o): // the worker that stores the file is to blame
		return
	}

	counts := o.Code != tasks.Busy && o.Code != tasks.Lost
	if counts && (o.Code != tasks.OK || sched.Failing() > 0) { // a success only matters for comparison with failures
		sched.Count(a.seat, o, time.Now())
	}
}

// finishWithResult applies the verdict v to an attempt whose worker sent the outcome o. If the task
// is requeued, it releases the output files in o.
func (a *attempt) finishWithResult(o *tasks.Outcome, v life.Verdict) {
	t := a.t
	if v.Reason == life.Concluded || v.Reason == life.Retried { // the start may not have been reported
		t.starts = max(t.starts, 1)
		t.run.m.endTimeLocked() // read the clock first, so that an earlier jump doesn't shift this start
		a.seat.StartedAt = cmp.Or(a.seat.StartedAt, schedule.StampOf(o.Started))
	}

	if v.Next == life.Queue {
		eachFile(o.Outputs, t.run.m.cfg.Contents.Release)
	}
	a.finish(v)
}

// keepFailure stores a copy of the failure o, and leaves a open until the task's other attempts
// end. The result isn't acknowledged, so the worker sends it again if the master restarts.
func (a *attempt) keepFailure(o *tasks.Outcome) {
	t := a.t
	if older := t.failedAttempt(); older != nil {
		older.finish(life.Verdict{Reason: life.Rivalled, Outcome: older.extra.failure, Uncounted: true, Next: life.Stay})
	}

	failure := *o
	cloneBytes(&failure)
	a.allocExtra().failure = &failure
	if !a.hasRun() {
		a.free()
	}
	t.review()
}

// failedAttempt returns the open attempt of t that has failed and is waiting for the others, or
// nil.
func (t *task) failedAttempt() *attempt {
	for a := range t.attempts {
		if a.hasFailed() {
			return a
		}
	}
	return nil
}

// concludeFailure applies the failure that keepFailure postponed. It is called once a is the only
// open attempt.
func (a *attempt) concludeFailure() {
	failure := a.extra.failure
	a.extra.failure = nil
	a.acknowledgeLater()
	a.finishWithResult(failure, life.Conclude(failure, a.facts()))
}
