package master

import (
	"cmp"
	"time"

	"github.com/scagent/scagent/tasks/master/internal/limits"
	"github.com/scagent/scagent/tasks/wire"
)

// An attempt of a task with Options.Limits has a hold from its offer to its end. The methods in this file do nothing for
// other attempts.

// The worker reports a start a moment before the program runs its first instruction. So a start is recorded a little
// later, by a tenth of the rate's duration up to maxStartMargin, or when the result arrives if that is earlier.
const maxStartMargin = time.Second

// attemptLimits is the part of an attempt that counts for its limits.
type attemptLimits struct {
	hold   *limits.Hold
	margin *time.Timer // records the start; nil if that is not due
}

func (a *attempt) hold() *limits.Hold {
	if a.extra == nil {
		return nil
	}
	return a.extra.limits.hold
}

// inheritHold gives a new attempt the hold of its task. A restored attempt has none yet, and counts even above the limit.
func (a *attempt) inheritHold() {
	t := a.t
	if !t.hasLimits() {
		return
	}

	hold := t.allocExtra().limits.hold
	t.extra.limits.hold = nil
	if hold == nil {
		hold = t.run.m.limits.Take(t.run.limitsLocked())
	}
	a.allocExtra().limits.hold = hold
}

// countStartSoon is called when the program of a is about to run.
func (a *attempt) countStartSoon() {
	h := a.hold()
	if h == nil || !h.IsStarting() {
		return
	}
	if h.Window() == 0 {
		h.Started()
		return
	}

	a.stopMargin()
	l := &a.extra.limits

	var margin *time.Timer
	margin = a.t.run.m.after(min(h.Window()/10, maxStartMargin), func() {
		if l.margin != margin { // it was stopped too late
			return
		}

		l.margin = nil
		h.Started()
		a.t.run.attempts.started(a.t)
	})
	l.margin = margin
}

func (a *attempt) stopMargin() {
	if l := &a.extra.limits; l.margin != nil {
		l.margin.Stop()
		l.margin = nil
	}
}

// setStarting corrects the count after a report that the program of a has not run: it may still start, or never will.
func (a *attempt) setStarting(mayStillStart bool) {
	if h := a.hold(); h != nil {
		a.stopMargin()
		h.SetStarting(mayStillStart)
	}
}

// stopCounting is called when a has ended, or when its task may start elsewhere because the worker is silent.
func (a *attempt) stopCounting() {
	if h := a.hold(); h != nil {
		a.stopMargin()
		h.Started() // it may have started unheard
		h.SetRunning(false)
	}
}

// countAgain is called when the worker of a reports that it still has the attempt.
func (a *attempt) countAgain(phase wire.AttemptPhase) {
	h := a.hold()
	if h == nil || a.hasRun() {
		return
	}

	h.SetRunning(true)
	if phase == wire.Queued || phase == wire.AwaitingGrant {
		a.setStarting(true)
	}
}

// releaseHold is called when a is closed.
func (a *attempt) releaseHold() {
	if h := a.hold(); h != nil {
		a.stopCounting()
		h.Release()
		a.extra.limits.hold = nil
	}
}

// keepHoldUntilStopped is called before a is closed while its worker still has to stop it, as for the slower attempt of a
// hedged task. The hold ends with the result, or when the grace of the task is over.
func (a *attempt) keepHoldUntilStopped() {
	h := a.hold()
	if h == nil || a.worker().link == nil {
		return
	}

	a.stopMargin()
	a.extra.limits.hold = nil

	m, key := a.t.run.m, a.key()
	m.stoppingHolds[key] = h
	m.after(cmp.Or(a.t.run.Options.Grace, usualGrace)+reconnectTime, func() { m.releaseStoppedLocked(key) })
}

// releaseStoppedLocked ends a hold that keepHoldUntilStopped has kept for an attempt, if there is one.
func (m *Master) releaseStoppedLocked(key wire.Key) {
	if h := m.stoppingHolds[key]; h != nil {
		delete(m.stoppingHolds, key)
		h.Started()
		h.Release()
	}
}
