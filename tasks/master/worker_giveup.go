package master

import (
	"cmp"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/patience"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/wire"
)

// This file decides how long tasks wait for an unreachable worker.

// followedGiveUp is how long a task waits for a failed worker if a client is waiting, and no other
// attempt could finish the task. It replaces tasks.DefaultGiveUp in that case.
const followedGiveUp = time.Minute

// detachedResultTime is how long a worker keeps the result of a detached attempt.
const detachedResultTime = 7 * 24 * time.Hour

// giveUpAfter returns how long t waits for w while w is unreachable. isLastHope means that no other
// attempt can finish t.
func (t *task) giveUpAfter(w *worker, isLastHope bool) time.Duration {
	o := t.run.Options
	isFollowed := len(t.run.followers) > 0 && !t.run.isDetachedLocked()

	giveUp := o.GiveUp
	switch {
	case w.expelled:
		return 0
	case giveUp != 0:
	case isFollowed && isLastHope && !w.stopped:
		giveUp = followedGiveUp
	default:
		giveUp = tasks.DefaultGiveUp
	}

	if (t.StartedAt != 0 || t.run.isDetachedLocked()) && !t.run.isCall {
		return giveUp
	}
	return min(o.WaitWorkers, giveUp)
}

// waited returns how long t has waited for w, which is away.
func (t *task) waited(w *worker) time.Duration {
	return min(time.Since(w.awaySince()), time.Since(t.waitingSince()))
}

// countedWait returns how much of t's wait for w counts towards giving up. Normally, that is only
// the time during which the master itself was connected.
func (t *task) countedWait(w *worker) time.Duration {
	o, waited := t.run.Options, t.waited(w)

	// The worker of a task that isn't detached stops the task by itself. A limit that the user set
	// applies even if all workers may be gone.
	isStopped := !t.run.isDetachedLocked() && waited >= max(o.GiveUp, tasks.DefaultGiveUp)
	isAsked := o.GiveUp != 0 && w.m.contact.Reach() != patience.Offline && w.m.contact.InDoubt()
	if w.link != nil || o.Ephemeral || isStopped || isAsked {
		return waited
	}
	return min(waited, w.silence())
}

// isOverdue reports whether t, which has no attempt and is bound to w, has waited long enough for it.
func (t *task) isOverdue(w *worker) bool {
	waited := t.waited(w) // a waiting client wants to be told, even if the master is the one that is cut off
	if t.run.isDetachedLocked() {
		waited = t.countedWait(w)
	}
	return waited >= t.giveUpAfter(w, true)
}

// giveUpIn returns how much longer the master waits for the unreachable worker of a before giving
// up on the attempt.
func (a *attempt) giveUpIn() time.Duration {
	t, w := a.t, a.worker()
	if a.hasLongLease() && !a.restarting() && !w.expelled {
		return a.stoppedIn()
	}

	isLastHope := !t.mayGetFurther()
	for rival := range t.attempts {
		isLastHope = isLastHope && (rival.hasFailed() || rival.worker().isSilent())
	}

	waited := t.countedWait(w)
	if a.outlastsMaster() {
		waited = min(waited, w.m.contact.WitnessedSilence(w.awaySince(), time.Now()))
	}
	return t.giveUpAfter(w, isLastHope) - waited
}

// outlastsMaster reports whether the worker would finish a and keep its result if the master is the
// one that is cut off. In that case, the master only gives up while another worker proves that the
// master is connected.
func (a *attempt) outlastsMaster() bool {
	o, w := a.t.run.Options, a.worker()
	isKept := a.t.run.isDetachedLocked() && !o.AtMostOnce() && time.Since(w.awaySince()) < detachedResultTime
	return isKept && o.GiveUp == 0 && !w.stopped && !agentEnded(w.dialErr)
}

// hasOverrun reports whether a must have hit its timeout by now, and the time to deliver its saved
// files has also passed.
func (a *attempt) hasOverrun() bool {
	limit := a.t.options().Timeout
	if limit == 0 || !a.started || !a.timeoutRuns() {
		return false
	}

	now := a.t.run.m.readClockLocked()
	late := now.Sub(a.seat.StartedAt.Time()) - limit
	return late > 0 && late > a.t.timeToSave()
}

// maySave reports whether a was cancelled, and the master is still waiting for any files that it
// saved.
func (a *attempt) maySave() bool {
	t := a.t
	return t.stopping() && t.Stop != tasks.StopKill && time.Since(a.worker().awaySince()) < t.timeToSave()
}

// timeToSave returns how long the master waits for a stopped attempt whose worker is away. It is 0
// for a task that returns no files.
func (t *task) timeToSave() time.Duration {
	what, err := wire.DecodeTask(t.Spec)
	if err != nil || len(what.AllOutputs()) == 0 && !project.KeepsChanges(&what) {
		return 0
	}

	grace := cmp.Or(t.run.Options.Grace, usualGrace)
	if t.Stop == tasks.StopInterrupt {
		grace *= 2 // after SIGINT, and after SIGTERM
	}
	return grace + reconnectTime
}
