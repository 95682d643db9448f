package master

import (
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
)

// This file decides when a task is retried, and which workers it avoids:
//
//   - After a recall or the first loss of its worker, it is queued at once. After each further loss, it
//     waits for a while.
//   - If its worker could not start it, it goes to another worker at once.
//   - If it ran and failed, it waits for Options.RetryWait or longer. It then goes to a worker on which it
//     has not failed, if there is one.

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

// requeueWithBackoff queues t again. n is how often this has happened before. The first time, t
// is queued at once. Later there is a random delay of up to 100 ms, 200 ms, and so on ("full jitter":
// M. Brooker, "Exponential Backoff and Jitter", 2015).
func (t *task) requeueWithBackoff(n int) {
	if n == 0 || t.Stop != 0 {
		t.requeue()
		return
	}

	rest := min(50*time.Millisecond<<min(n, 20), maxBackoff)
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
		if t.Bound != nil {
			t.bound().refs--
			m.sched.Wake(t.Bound)
		}
		if t.backingOff {
			t.backingOff = false
			t.enqueue(true)
		}
	})
}

// requeue queues t again at once.
func (t *task) requeue() {
	t.run.m.sched.Release(&t.Task)
	if t.Stop != 0 {
		t.end(tasks.StateCancelled, &neverStarted)
		return
	}

	t.setState(tasks.StateQueued)
	t.enqueue(true)
}

// requeueBusy retries t, whose worker accepted it and then had no file descriptors or processes
// left to start it. Like a rejection, this does not count as an attempt.
func (t *task) requeueBusy() {
	t.run.m.stats.Rejected++
	t.starts = max(t.starts, 1) - 1

	extra := t.allocExtra()
	extra.rejects++
	t.worker().pause(200 * time.Millisecond)
	t.run.m.recorder.retryLocked(t)
	t.requeueWithBackoff(extra.rejects - 1)
}

// retryElsewhere moves t to another worker at once, since its own could not start it. That
// counts neither as an attempt nor as a retry. It returns false if there is no other worker.
func (t *task) retryElsewhere(o *tasks.Outcome) bool {
	m := t.run.m
	if t.Bound != nil {
		return false
	}

	w := t.Worker
	extra := t.allocExtra()
	extra.failedAt = time.Now()
	t.Avoid(w.ID, schedule.Unable)
	if extra.moves >= maxMoves || !m.sched.HasWorker(&t.Task, schedule.Unable, nil) {
		return false
	}

	extra.moves++
	m.stats.Moved++
	t.addPast(o)
	t.starts = max(t.starts, 1) - 1
	m.cfg.log().Info("tasks: attempt moves, its worker could not start it",
		"task", t.ID, "attempt", t.attempt, "worker", w.Info.Name)

	m.recorder.retryLocked(t)
	t.requeue()
	return true
}

// retryFailed retries t, which ran and failed, after a delay. asked is the one that its function has asked for, or 0.
func (t *task) retryFailed(asked time.Duration) {
	m := t.run.m
	t.retries++
	if t.Bound == nil {
		t.allocExtra().failedAt = time.Now()
		t.Avoid(t.Worker.ID, schedule.Failed)
		if !m.sched.HasWorker(&t.Task, schedule.Failed, nil) { // it has failed on all workers, so it avoids only the last one
			m.sched.Forgive(&t.Task, schedule.Failed)
			t.Avoid(t.Worker.ID, schedule.Failed)
		}
	}

	m.recorder.retryLocked(t)
	if asked > 0 {
		t.requeueAfter(asked)
		return
	}

	first := t.run.Options.RetryWait
	if first == 0 {
		t.requeueWithBackoff(int(t.retries) - 1)
		return
	}
	rest := min(first<<min(t.retries-1, 20), max(first, maxRetryBackoff))
	t.requeueAfter(rest + time.Duration(m.sched.Random.Int64N(int64(rest)/4+1)))
}
