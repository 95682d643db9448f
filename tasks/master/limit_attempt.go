package master

import (
	"cmp"
	"time"

	"github.com/scagent/scagent/tasks/master/internal/limits"
	"github.com/scagent/scagent/tasks/wire"
)

// An attempt of a task with Options.Limits has a limits.Hold from its offer to its end, which
// counts against those limits. The methods in this file do nothing for other attempts.

// maxStartMargin caps the delay with which a start is counted for a rate limit. Workers report a
// start slightly before the program's first instruction, so the master waits a tenth of the rate's
// duration, or until the result arrives if that is sooner.
const maxStartMargin = time.Second

// attemptLimits tracks how an attempt counts against its task's shared limits.
type attemptLimits struct {
	hold   *limits.Hold
	margin *time.Timer // counts the start after a short delay; nil unless that is pending
}

func (a *attempt) hold() *limits.Hold {
	if a.extra == nil {
		return nil
	}
	return a.extra.limits.hold
}

// inheritHold moves the task's hold on its shared limits to the new attempt a. A restored attempt
// has no hold to inherit, so it takes one even if that exceeds the limit.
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

// countStartSoon counts the start of a against its rate limits, after a short margin. It is called
// when the program is about to run.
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
		if l.margin != margin { // the timer had already fired when it was stopped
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

// setStarting corrects the rate limits after a report that the program of a hasn't run.
// mayStillStart says whether it can still do so.
func (a *attempt) setStarting(mayStillStart bool) {
	if h := a.hold(); h != nil {
		a.stopMargin()
		h.SetStarting(mayStillStart)
	}
}

// stopCounting stops counting a as running under its shared limits. It is called when a ends, or
// when its worker is silent and the task may start elsewhere.
func (a *attempt) stopCounting() {
	if h := a.hold(); h != nil {
		a.stopMargin()
		h.Started() // it may have started without the master hearing of it
		h.SetRunning(false)
	}
}

// countAgain counts a as running under its shared limits again, after its worker has reported that
// it still has the attempt.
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

// releaseHold releases the hold of a on its shared limits. It is called when a is closed.
func (a *attempt) releaseHold() {
	if h := a.hold(); h != nil {
		a.stopCounting()
		h.Release()
		a.extra.limits.hold = nil
	}
}

// keepHoldUntilStopped keeps a counting against its shared limits after it is closed, until its
// worker has stopped it. This applies to the slower attempt of a hedged task, for example. The hold
// ends when the result arrives, or at the latest reconnectTime after the task's grace period.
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
