package master

import (
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/backoff"
	"github.com/scagent/scagent/tasks/schedule"
)

// This file decides when a task is retried, and which workers it avoids:
//
//   - After a recall or the first loss of its worker, it is queued at once. After each further loss, it
//     waits for a while.
//   - If its worker could not start it, it goes to another worker at once.
//   - If it ran and failed, it waits for Options.RetryWait or longer. It then goes to a worker on which it
//     has not failed, if there is one.
//   - While other attempts are open, it is queued only for a further attempt (further.go).

const (
	// maxBackoff bounds the delay of requeueWithBackoff.
	maxBackoff = 30 * time.Second
	// maxRetryBackoff bounds the delays that begin with Options.RetryWait, unless this is longer.
	maxRetryBackoff = 5 * time.Minute
	// maxMoves is how many workers may fail to start a task before the task fails.
	maxMoves = 20
	// avoidTime is how long a task avoids workers on which it has failed.
	avoidTime = 10 * time.Minute
)

// requeuePauses bound the random delays of requeueWithBackoff.
var requeuePauses = backoff.Pauses{First: 100 * time.Millisecond, Max: maxBackoff}

// requeueWithBackoff queues t again. n is how often this has happened before. The first time, t
// is queued at once. Later there is a random delay of up to 100 ms, 200 ms, and so on ("full jitter":
// M. Brooker, "Exponential Backoff and Jitter", 2015).
func (t *task) requeueWithBackoff(n int) {
	if n == 0 || t.Stop != 0 || t.open != nil {
		t.requeue()
		return
	}

	rest := requeuePauses.Nth(n)
	t.requeueAfter(time.Duration(t.run.m.sched.Random.Int64N(int64(rest))))
}

// requeueAfter queues t again after a delay.
func (t *task) requeueAfter(d time.Duration) {
	m := t.run.m
	m.sched.Release(&t.Task)
	t.setState(tasks.StateQueued)
	t.backingOff = true
	if t.Bound != nil {
		t.bound().refs++ // keeps the worker in memory
	}

	m.after(d, func() {
		if t.backingOff {
			t.endBackoff()
			t.enqueue(true)
		}
	})
}

// endBackoff undoes requeueAfter, but does not queue t.
func (t *task) endBackoff() {
	t.backingOff = false
	if t.Bound != nil {
		t.bound().refs--
		t.run.m.sched.Wake(t.Bound)
	}
}

// requeue queues t again at once, unless it has open attempts.
func (t *task) requeue() {
	if t.open != nil {
		t.withdrawEntry()
		t.review()
		return
	}

	t.run.m.sched.Release(&t.Task)
	if t.Stop != 0 {
		t.end(tasks.StateCancelled, &neverStarted)
		return
	}

	t.setState(tasks.StateQueued)
	t.enqueue(true)
}

// requeueBusy retries the task of a, whose worker accepted it and then had no file descriptors or processes
// left to start it. Like a rejection, this does not count as an attempt.
func (a *attempt) requeueBusy() {
	t := a.t
	t.run.m.stats.Rejected++
	t.uncountStart()

	extra := t.allocExtra()
	extra.rejects++
	a.worker().pause(200 * time.Millisecond)
	a.close()
	t.run.m.recorder.closedLocked(t, a.number)
	t.requeueWithBackoff(extra.rejects - 1)
}

// retryElsewhere moves the task to another worker at once, since that of a could not start it. That
// counts neither as an attempt nor as a retry. It returns false if there is no other worker.
func (a *attempt) retryElsewhere(o *tasks.Outcome) bool {
	t := a.t
	m := t.run.m
	if t.Bound != nil {
		return false
	}

	w := a.worker()
	extra := t.allocExtra()
	extra.failedAt = time.Now()
	t.Avoid(w.ID, schedule.Unable)
	if extra.moves >= maxMoves || !m.sched.HasWorker(&t.Task, schedule.Unable, nil) {
		return false
	}

	extra.moves++
	m.stats.Moved++
	a.addPast(o)
	t.uncountStart()
	m.cfg.log().Info("tasks: attempt moves, its worker could not start it",
		"task", t.ID, "attempt", a.number, "worker", w.Info.Name)

	a.close()
	m.recorder.closedLocked(t, a.number)
	t.requeue()
	return true
}

// countRetry counts the failure of a against Options.Retry, and keeps the task from the worker of a.
func (a *attempt) countRetry() {
	t, w := a.t, a.worker()
	sched := t.run.m.sched
	t.retries++
	if t.Bound != nil {
		return
	}

	t.allocExtra().failedAt = time.Now()
	t.Avoid(w.ID, schedule.Failed)
	if !sched.HasWorker(&t.Task, schedule.Failed, nil) { // it has failed on all workers, so it avoids only the last one
		sched.Forgive(&t.Task, schedule.Failed)
		t.Avoid(w.ID, schedule.Failed)
	}
}

// retryFailed retries the task after a delay. a was its only open attempt, and has failed with o.
func (a *attempt) retryFailed(o *tasks.Outcome) {
	t := a.t
	m := t.run.m
	a.addPast(o)
	a.countRetry()
	a.close()
	t.withdrawEntry()
	m.recorder.closedLocked(t, a.number)

	if asked := o.RetryAfter(); asked > 0 {
		t.requeueAfter(asked)
		return
	}

	if t.run.Options.RetryWait == 0 {
		t.requeueWithBackoff(int(t.retries) - 1)
		return
	}
	t.requeueAfter(t.run.retryDelayLocked(int(t.retries)))
}

// retryDelayLocked returns the delay before retry n, from 1.
func (r *Run) retryDelayLocked(n int) time.Duration {
	first := r.Options.RetryWait
	pauses := backoff.Pauses{First: first, Max: max(first, maxRetryBackoff)}
	rest := pauses.Nth(n)
	return rest + time.Duration(r.m.sched.Random.Int64N(int64(rest)/4+1))
}
