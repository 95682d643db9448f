package master

import (
	"cmp"
	"errors"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// stranded is a task together with the worker that it waits for, which is away. It decides how long the task waits.
// Master.mu guards it.
type stranded struct {
	t *task
	w *worker
}

// maxWait returns how long t waits for w while that is away.
func (s stranded) maxWait() time.Duration {
	t := s.t
	o := t.run.Options
	giveUp := o.GiveUp
	switch {
	case s.w.expelled:
		return 0
	case giveUp != 0:
	case len(t.run.followers) > 0 && !o.Detached && !s.w.stopped:
		giveUp = followedGiveUp
	default:
		giveUp = tasks.DefaultGiveUp
	}

	if (t.StartedAt != 0 || o.Detached) && !t.run.isCall {
		return giveUp
	}
	return min(o.WaitWorkers, giveUp)
}

// overdue reports whether t has waited long enough for w, which is away.
func (s stranded) overdue() bool { return s.waited() >= s.maxWait() }

// waited returns how long t has waited for w, which is away.
func (s stranded) waited() time.Duration {
	return min(time.Since(s.w.awaySince()), time.Since(s.t.waitingSince()))
}

// mayContinue reports whether the master keeps the attempt of t, whose worker is away because
// of cause. It does so if this worker may still run the attempt, and no other worker can run t. An
// at-most-once attempt cannot continue, because its worker stops it at the end of the lease.
func (s stranded) mayContinue(cause error) bool {
	t := s.t
	w := s.w
	switch {
	case w.link == nil && t.restarting():
		return !s.overdue()
	case w.link == nil && t.stopping():
		return s.maySendSavedFiles(cause)
	case w.link != nil, t.Stop != 0, t.run.Options.AtMostOnce(), agentEnded(cause), errors.Is(cause, errUnstable), s.overdue():
		return false
	}
	return t.Bound != nil || !t.run.m.sched.HasWorker(&t.Task, schedule.Refused, t.Worker)
}

// fasterElsewhere reports whether the master stops waiting for the files of t, whose worker is away. It does so
// if another worker can repeat t, and the wait has taken as long as the attempt and its transfer.
func (s stranded) fasterElsewhere() bool {
	t := s.t
	w := s.w
	fetches := t.extra != nil && t.extra.stopFetch != nil
	stalled := w.link == nil && fetches && time.Since(w.awaySince()) >= w.awaySince().Sub(t.extra.begunAt)
	repeatable := t.Bound == nil && !t.stopping() && int(t.starts)-int(t.retries) < t.run.Options.Attempts
	return stalled && repeatable && t.run.m.sched.HasWorker(&t.Task, schedule.Refused, t.Worker)
}

// timedOut reports whether the worker of t, which is away, has stopped the attempt by now, and
// the time for its saved files is over.
func (s stranded) timedOut() bool {
	t := s.t
	limit := t.run.Options.Timeout
	clockRuns := t.StartedAt != 0 && t.timeoutRuns()
	if limit == 0 || t.restarting() || !clockRuns {
		return false
	}

	late := time.Since(t.StartedAt.Time()) - limit
	return late > 0 && late > s.timeToSave()
}

// maySendSavedFiles reports whether the master waits for the result of t, which was cancelled. Its
// worker is away because of cause.
func (s stranded) maySendSavedFiles(cause error) bool {
	if s.t.Stop == tasks.StopKill || agentEnded(cause) || errors.Is(cause, errUnstable) {
		return false
	}
	return time.Since(s.w.awaySince()) < s.timeToSave()
}

// timeToSave returns how long the master waits for a stopped attempt whose worker is away. It is 0
// for a task that returns no files.
func (s stranded) timeToSave() time.Duration {
	t := s.t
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
