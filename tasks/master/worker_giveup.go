package master

import (
	"cmp"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/patience"
	"github.com/scagent/scagent/tasks/wire"
)

// This file has the limits of the wait for a worker that is away.

// followedGiveUp replaces tasks.DefaultGiveUp for a worker that failed, while a client waits and the task has no other way
// to an end.
const followedGiveUp = time.Minute

// detachedResultTime is how long a worker keeps the result of a detached attempt.
const detachedResultTime = 7 * 24 * time.Hour

// giveUpAfter returns how long t waits for w while that is away. isLastHope says that no further attempt can end t.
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

// countedWait returns the part of waited that counts against the limit: the time in which the master was connected.
func (t *task) countedWait(w *worker) time.Duration {
	o, waited := t.run.Options, t.waited(w)

	// The worker of an attached task stops it by itself. A limit that a user has set also applies if all workers may be gone.
	isStopped := !t.run.isDetachedLocked() && waited >= max(o.GiveUp, tasks.DefaultGiveUp)
	isAsked := o.GiveUp != 0 && w.m.contact.Reach() != patience.Offline && w.m.contact.InDoubt()
	if w.link != nil || o.Ephemeral || isStopped || isAsked {
		return waited
	}
	return min(waited, w.silence())
}

// isOverdue reports whether t, which has no attempt and is bound to w, has waited long enough for it.
func (t *task) isOverdue(w *worker) bool {
	waited := t.waited(w) // a client wants to learn of it, whatever the cause
	if t.run.isDetachedLocked() {
		waited = t.countedWait(w)
	}
	return waited >= t.giveUpAfter(w, true)
}

// giveUpIn returns how much longer a stays open while its worker is away.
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

// outlastsMaster reports whether the worker of a runs it to its end and keeps the result, if the master is the one that
// is away. The master then gives up only while another worker shows that it is connected.
func (a *attempt) outlastsMaster() bool {
	o, w := a.t.run.Options, a.worker()
	isKept := a.t.run.isDetachedLocked() && !o.AtMostOnce() && time.Since(w.awaySince()) < detachedResultTime
	return isKept && o.GiveUp == 0 && !w.stopped && !agentEnded(w.dialErr)
}

// hasOverrun reports whether the worker of a has stopped it by now, and the time for its saved files is over.
func (a *attempt) hasOverrun() bool {
	limit := a.t.options().Timeout
	if limit == 0 || !a.started || !a.timeoutRuns() {
		return false
	}

	now := a.t.run.m.readClockLocked()
	late := now.Sub(a.seat.StartedAt.Time()) - limit
	return late > 0 && late > a.t.timeToSave()
}

// maySave reports whether the master waits for the files that a has saved since its task was cancelled.
func (a *attempt) maySave() bool {
	t := a.t
	return t.stopping() && t.Stop != tasks.StopKill && time.Since(a.worker().awaySince()) < t.timeToSave()
}

// timeToSave returns how long the master waits for a stopped attempt whose worker is away. It is 0
// for a task that returns no files.
func (t *task) timeToSave() time.Duration {
	what, err := wire.DecodeTask(t.Spec)
	if err != nil || len(what.AllOutputs()) == 0 {
		return 0
	}

	grace := cmp.Or(t.run.Options.Grace, usualGrace)
	if t.Stop == tasks.StopInterrupt {
		grace *= 2 // after SIGINT, and after SIGTERM
	}
	return grace + reconnectTime
}
