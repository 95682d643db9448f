package master

import (
	"cmp"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/schedule"
)

// This file queues a task again, and keeps it from workers. Package internal/life decides when.

// avoidTime is how long a task avoids workers on which it has failed.
const avoidTime = 10 * time.Minute

// requeueAfter queues t again after a delay.
func (t *task) requeueAfter(d life.Delay) {
	if d == (life.Delay{}) || t.Stop != 0 || t.open != nil {
		t.requeue()
		return
	}

	t.block(&retryDelay{length: t.run.m.drawDelayLocked(d)})
}

// retryDelay is the blocker of one task before its next attempt.
type retryDelay struct {
	length time.Duration
	task   *task // nil once it has left
}

func (d *retryDelay) add(t *task) {
	d.task = t
	t.run.m.after(d.length, func() {
		if d.task != nil {
			d.task.requeue()
		}
	})
}

func (d *retryDelay) remove(*task) { d.task = nil }

func (d *retryDelay) reason(t *task) *tasks.Wait {
	return cmp.Or(t.run.diskReasonLocked(), &tasks.Wait{Code: tasks.WaitRetryDelay})
}

// requeue queues t again at once, unless it has open attempts.
func (t *task) requeue() {
	if t.open != nil {
		t.withdrawEntry()
		t.review()
		return
	}

	if t.Stop != 0 {
		t.withdrawEntry() // the result must name no worker
		t.end(tasks.StateCancelled, &life.NeverStarted)
		return
	}

	t.resume(true)
}

func (m *Master) drawDelayLocked(d life.Delay) time.Duration {
	if d.Jitter == 0 {
		return d.Fixed
	}
	return d.Fixed + time.Duration(m.sched.Random.Int64N(int64(d.Jitter)))
}

// avoidWorker keeps the task from the worker of a: for avoidTime, or for good after a refusal.
func (a *attempt) avoidWorker(why schedule.Aversion) {
	a.t.Avoid(a.worker().ID, why)
	if why != schedule.Refused {
		a.t.allocExtra().failedAt = time.Now()
	}
}

// countRetry counts the failure of a against Options.Retry. A task that has failed on all workers avoids only the last one.
func (a *attempt) countRetry() {
	t := a.t
	sched := t.run.m.sched
	t.retries++

	if t.Bound == nil && !sched.HasWorker(&t.Task, schedule.Failed, nil) {
		sched.Forgive(&t.Task, schedule.Failed)
		a.avoidWorker(schedule.Failed)
	}
}
