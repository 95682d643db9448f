package master

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// This file decides what follows from the outcome of an attempt. The first success ends the task. A failure ends or
// retries it only when no other attempt is open.

// handleOutcome handles the outcome of a, whose files have arrived. It keeps no reference to o.
func (a *attempt) handleOutcome(o *tasks.Outcome) {
	t := a.t
	m := t.run.m
	if o.Fault == tasks.FaultStopped && t.Stop == 0 && !t.run.Options.AtMostOnce() {
		why := agentStoppedText
		if o.Cause.Is(tasks.CauseVacated) {
			why = wire.VacatedText
		}
		a.worker().setDraining(true)
		a.requeueInterrupted(&tasks.Outcome{Code: tasks.Lost, Text: why, Cause: o.Cause, Started: o.Started, Finished: o.Finished})
		return
	}

	if repeated := a.repeatWithRoom(o); repeated {
		return
	}

	switch {
	case o.Code == tasks.OK:
		m.sched.Succeeded(a.seat)
		t.run.noteSuccessLocked(o)
	case t.Stop == 0 && a.lacksRepository(o):
		a.handleSetupFailure(o)
		return
	case t.run.kind.isBatch() && lacksProgram(o):
		m.sched.Suspect(a.seat)
	}

	counts := o.Code != tasks.Busy && o.Code != tasks.Lost
	if counts && (o.Code != tasks.OK || m.sched.Failing() > 0) { // a success says something only beside failures
		m.sched.Count(a.seat, o, time.Now())
	}

	couldNotStart := o.Fault == tasks.FaultStart && o.Code != tasks.Cancelled && !hasFiles(o)
	if couldNotStart && t.Stop != 0 { // without the cancellation, another worker might have run it
		a.endUnlessRivals(tasks.StateCancelled, &neverStarted)
		return
	}

	mayBeRejected := t.extra == nil || t.extra.rejects < maxRejects
	if o.Code == tasks.Busy && t.Stop == 0 && mayBeRejected {
		a.requeueBusy()
		return
	}
	if o.Fault == tasks.FaultStart && t.Stop == 0 {
		if moved := a.retryElsewhere(o); moved {
			return
		}
	}

	if o.Code != tasks.OK && (a.hasRivals() || a.wasOvertaken()) {
		a.failBesideRivals(o)
		return
	}
	a.conclude(o)
}

// wasOvertaken reports whether a newer attempt has started and was lost while a ran. It may have fenced a out.
func (a *attempt) wasOvertaken() bool {
	t := a.t
	isNewer := func(p record.Past) bool { return p.N > a.number && p.Started != 0 && p.Code == tasks.Lost }
	return t.Stop == 0 && t.extra != nil && slices.ContainsFunc(t.extra.past, isNewer)
}

// failBesideRivals handles the failure of an attempt while others are open, or after a newer one was lost.
func (a *attempt) failBesideRivals(o *tasks.Outcome) {
	t := a.t
	hasRun := o.Fault != tasks.FaultStart
	if hasRun && !a.wasOvertaken() && t.situation().KeepsFailure(a.number) {
		a.keepFailure(o)
		return
	}

	if hasRun { // one that cannot start stays counted, which bounds how often that happens
		t.uncountStart()
	}
	eachFile(o.Outputs, t.run.m.cfg.Contents.Release)
	a.addPast(o)
	a.close()
	t.run.m.recorder.closedLocked(t, a.number)
	t.requeue()
}

// keepFailure leaves a open with a copy of its failure. The worker gets no ack, so a restarted master receives the
// failure again.
func (a *attempt) keepFailure(o *tasks.Outcome) {
	t := a.t
	if older := t.failedAttempt(); older != nil {
		t.uncountStart()
		older.dropFailure()
	}

	failure := *o
	cloneBytes(&failure)
	a.allocExtra().failure = &failure
	if !a.hasRun() {
		t.run.m.sched.Free(a.seat)
	}
	t.review()
}

// failedAttempt returns the attempt whose failure is kept, or nil.
func (t *task) failedAttempt() *attempt {
	for a := range t.attempts {
		if a.hasFailed() {
			return a
		}
	}
	return nil
}

// dropFailure closes an attempt whose failure was kept, and will not be the result.
func (a *attempt) dropFailure() {
	a.addPast(a.extra.failure)
	a.close()
	a.t.run.m.recorder.closedLocked(a.t, a.number)
}

// concludeFailure lets the kept failure of a count, since no other attempt is open.
func (a *attempt) concludeFailure() {
	failure := a.extra.failure
	a.extra.failure = nil
	a.acknowledgeLater()
	a.conclude(failure)
}

// conclude ends the task with the outcome of a, or retries it.
func (a *attempt) conclude(o *tasks.Outcome) {
	t := a.t
	t.starts = max(t.starts, 1)
	a.seat.StartedAt = cmp.Or(a.seat.StartedAt, schedule.StampOf(o.Started))

	if t.mayRetry(o) {
		eachFile(o.Outputs, t.run.m.cfg.Contents.Release)
		a.retryFailed(o)
		return
	}

	s := tasks.StateFailed
	switch o.Code {
	case tasks.OK:
		s = tasks.StateDone
	case tasks.Cancelled:
		s = tasks.StateCancelled
	case tasks.Lost:
		s = tasks.StateLost
	}
	a.endTask(s, o)
}

// mayRetry reports whether t runs again after an outcome.
func (t *task) mayRetry(o *tasks.Outcome) bool {
	isFailure := o.Code != tasks.OK && o.Code != tasks.Cancelled && o.Fault != tasks.FaultFinal
	return isFailure && t.Stop == 0 && int(t.retries) < t.run.Options.Retry
}

// endTask ends the task with the outcome of a.
func (a *attempt) endTask(s tasks.State, o *tasks.Outcome) {
	a.show()
	for rival := range a.t.attempts {
		if rival == a {
			continue
		}

		if s != tasks.StateDone {
			rival.expectLateCopies()
		}
		rival.addReplaced(a)
		rival.dismiss()
	}
	a.t.end(s, o)
}

// addReplaced adds a to the past attempts, because the outcome of another one counts.
func (a *attempt) addReplaced(by *attempt) {
	if a.hasFailed() {
		a.addPast(a.extra.failure)
		return
	}
	a.addPast(&tasks.Outcome{Code: tasks.Cancelled, Text: fmt.Sprintf("replaced by the result of attempt %d", by.number)})
}

// endUnlessRivals ends the task with an outcome that the master has made for a. If other attempts are open, only a ends.
func (a *attempt) endUnlessRivals(s tasks.State, o *tasks.Outcome) {
	if !a.hasRivals() {
		a.endTask(s, o)
		return
	}

	a.addPast(o)
	a.close()
	a.t.run.m.recorder.closedLocked(a.t, a.number)
	a.t.requeue()
}

// uncountStart subtracts an attempt that does not count against Options.Attempts.
func (t *task) uncountStart() { t.starts = max(t.starts, 1) - 1 }

// hasAttemptsLeft reports whether Options.Attempts allows another attempt.
func (t *task) hasAttemptsLeft() bool {
	counted := int(t.starts) - int(t.retries)
	for a := range t.attempts {
		if t.isFreeAttempt(a.number) {
			counted--
		}
	}
	return counted < t.run.Options.Attempts
}
