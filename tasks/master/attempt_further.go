package master

import (
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/patience"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// A task gets a further attempt while all its open ones are on workers that have been silent for too long. Its
// attempts then move to detached seats, and its own seat enters the queue as the entry for the further attempt.

// situation describes t and its open attempts to package patience.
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

// isMovable reports whether a worker without an attempt of t may run it.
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

// ageAt returns how long a had run at a time.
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

// mayWait reports whether a may still wait in the queue of its worker.
func (a *attempt) mayWait() bool {
	return a.seat.Step == schedule.Offered || a.seat.Step == schedule.Accepted
}

// review acts on a change of the open attempts of t, of which there is at least one.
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
	case isDue && failed != nil: // the further attempt is the retry of that failure
		failed.finish(life.Conclude(failed.extra.failure, failed.facts()))
	case isDue && t.takeLastTurn() != nil: // it is reviewed again while its worker is silent
	case isDue:
		t.queueEntry()
	case t.Queued() || t.waitsForLimits() || !t.run.Options.Hedge:
		t.withdrawEntry()
	}
}

// furtherIn returns how much more silence it takes until t gets a further attempt, including the
// delay of a retry. wanted is false if it gets none.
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

// mayGetFurther reports whether the options and the state of t allow an attempt beside the open ones.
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

// hasEntry reports whether t is queued, or has a worker to which no attempt was sent yet. The entry for a further attempt
// may also wait for its limits.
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

// vacateSeat moves the attempt in the task's own seat to a detached one.
func (t *task) vacateSeat() {
	if a := attemptIn(&t.Task); a != nil {
		a.seat = t.run.m.sched.Detach(&t.Task)
	}
}

// withdrawEntry takes t from its queue, or from a worker to which no attempt was sent yet.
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

// recallUnstarted takes back the further attempts that wait at their workers, because a runs.
func (a *attempt) recallUnstarted() {
	for rival := range a.t.attempts {
		if l := rival.worker().link; l != nil && rival.number > a.number && rival.mayWait() {
			l.SendRecall([]wire.Key{rival.key()})
		}
	}
}

// failEntry ends t because it cannot be given to a worker. Open attempts go on instead.
func (t *task) failEntry(s tasks.State, o *tasks.Outcome) {
	if t.open == nil {
		t.end(s, o)
		return
	}
	t.withdrawEntry()
}
