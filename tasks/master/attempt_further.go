package master

import (
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/patience"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// When all open attempts of a task are on workers that have been silent for too long, the task gets
// a further attempt in parallel. The scheduler tracks each attempt by a schedule.Task, called its
// seat. The open attempts move to detached copies of the task's seat, so that the original can be
// queued again. That queued seat is the task's "entry".

// situation describes t and its open attempts for the decisions of package patience.
func (t *task) situation() *patience.Task {
	cfg, opt := &t.run.m.cfg, t.run.Options
	s := &patience.Task{
		Lease:      cfg.Lease,
		FixedLease: cfg.FixedLease,
		Once:       opt.AtMostOnce(),
		Call:       opt.Ephemeral,
		Stopping:   t.stopping(),
		Movable:    t.isMovable(),
	}
	for a := range t.attempts {
		s.Open = append(s.Open, a.situation())
	}
	return s
}

// isMovable reports whether t could run on a worker that doesn't have an attempt of it yet.
func (t *task) isMovable() bool {
	return t.Bound == nil && t.run.m.sched.HasOtherWorker(&t.Task)
}

func (a *attempt) situation() patience.Attempt {
	s := patience.Attempt{Number: a.number, Phase: a.phase()}
	w := a.worker()
	if !w.isSilent() {
		return s
	}

	s.Silent = true
	s.Age = a.ageAt(w.awaySince())
	s.Silence = w.silence()
	s.GivenUp = a.giveUpIn() <= 0
	s.LongLease = a.hasLongLease()
	s.AgentEnded = agentEnded(w.dialErr)
	s.Unheard = a.unheard && a.t.run.resumes
	s.Overrun = a.hasOverrun()
	s.MaySave = a.maySave()
	s.Restarting = a.restarting()
	return s
}

func (a *attempt) phase() patience.Phase {
	switch {
	case a.hasFailed():
		return patience.Failed
	case a.fetches() && a.extra.stalled:
		return patience.Stalled
	case a.hasRun():
		return patience.Fetching
	case a.started:
		return patience.Running
	}
	return patience.Sent
}

// ageAt returns how long a had been running at the given time.
func (a *attempt) ageAt(at time.Time) time.Duration {
	switch {
	case a.hasRun() && a.extra != nil:
		return a.extra.ran
	case a.preparation() != nil:
		return 0
	case a.restored && a.sentAt != 0 && !a.prepared:
		return at.Sub(a.sentAt.Time())
	case a.started:
		return at.Sub(a.seat.StartedAt.Time())
	}
	return 0
}

// mayWait reports whether a may still be waiting in its worker's queue.
func (a *attempt) mayWait() bool {
	return a.seat.Step == schedule.Offered || a.seat.Step == schedule.Accepted
}

// review updates t after one of its open attempts has changed. It applies a kept failure if no
// other attempt is left, chooses the attempt that clients see, and queues or withdraws a further
// attempt. t must have at least one open attempt.
func (t *task) review() {
	if t.hasEnded() {
		return
	}
	if a := t.open; a.next == nil && a.hasFailed() {
		t.withdrawEntry()
		a.concludeFailure()
		return
	}

	t.showBest()
	left, wanted := t.furtherIn()
	isDue := wanted && left <= 0

	switch failed := t.failedAttempt(); {
	case isDue && failed != nil: // the further attempt doubles as the retry of that failure
		failed.finish(life.Conclude(failed.extra.failure, failed.facts()))
	case isDue && t.takeLastTurn() != nil: // not its turn yet; review is repeated while the worker is silent
	case isDue:
		t.queueEntry()
	case t.Queued() || t.waitsForLimits() || !t.run.Options.Hedge:
		t.withdrawEntry()
	}
}

// furtherIn returns how much longer the workers must stay silent before t gets a further attempt,
// including any retry delay. wanted is false if t won't get one.
func (t *task) furtherIn() (left time.Duration, wanted bool) {
	if !t.mayGetFurther() {
		return 0, false
	}

	left, wanted = t.situation().FurtherIn()
	if t.run.m.contact.Abandoned(time.Now()) {
		left = 0
	}
	return max(left, t.delayLeft()), wanted
}

// mayGetFurther reports whether the options and state of t allow another attempt in parallel with
// the open ones.
func (t *task) mayGetFurther() bool {
	isPoison := t.extra != nil && t.extra.deaths >= life.MaxDeaths
	if t.Bound != nil || t.Stop != 0 || isPoison || t.run.onHoldLocked() {
		return false
	}
	if t.awaitsRecovery() {
		return false
	}

	if failed := t.failedAttempt(); failed != nil {
		return failed.facts().MayRetry(failed.extra.failure)
	}
	return t.hasAttemptsLeft()
}

// hasEntry reports whether t is waiting for its next attempt to be sent: it is queued, or is
// assigned to a worker but not yet offered. A further attempt that is waiting for shared limits
// also counts.
func (t *task) hasEntry() bool {
	if t.open != nil && t.waitsForLimits() {
		return true
	}
	return t.Queued() || t.Step == schedule.Assigned || t.Step == schedule.Recording
}

// queueEntry queues t for a further attempt.
func (t *task) queueEntry() {
	switch {
	case t.hasEntry():
	case t.hasLimits():
		for a := range t.attempts {
			a.stopCounting()
		}
		t.awaitLimits()
	default:
		t.vacateSeat()
		t.run.m.sched.Queue(&t.Task, true)
	}
}

// vacateSeat frees t.Task for another attempt, by moving the attempt that occupies it to a detached
// copy.
func (t *task) vacateSeat() {
	if a := attemptIn(&t.Task); a != nil {
		a.seat = t.run.m.sched.Detach(&t.Task)
	}
}

// withdrawEntry cancels the next attempt of t if it hasn't been sent yet. It removes t from its
// queue, or from the worker to which it was assigned.
func (t *task) withdrawEntry() {
	if !t.hasEntry() {
		return
	}

	wasRecorded := t.Step == schedule.Recording
	t.run.m.sched.Release(&t.Task)
	t.leaveLimits()
	if wasRecorded && t.open != nil {
		t.run.attempts.closed(t, t.attempt)
	}
}

// recallUnstarted recalls the newer attempts of the task that are still queued on their workers. It
// is called when a turns out to be running, which makes them unnecessary.
func (a *attempt) recallUnstarted() {
	for rival := range a.t.attempts {
		if l := rival.worker().link; l != nil && rival.number > a.number && rival.mayWait() {
			l.SendRecall([]wire.Key{rival.key()})
		}
	}
}

// failEntry handles a task that can't be sent to a worker. It ends t with s and o, unless t has
// open attempts. In that case it only withdraws the unsent attempt, and the others continue.
func (t *task) failEntry(s tasks.State, o *tasks.Outcome) {
	if t.open == nil {
		t.end(s, o)
		return
	}
	t.withdrawEntry()
}
