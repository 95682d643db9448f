package master

import (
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

	m := t.run.m
	m.sched.Release(&t.Task)
	t.setState(tasks.StateQueued)
	t.backingOff = true
	if t.Bound != nil {
		t.bound().refs++ // keeps the worker in memory
	}

	m.after(m.drawDelayLocked(d), func() {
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
		t.end(tasks.StateCancelled, &life.NeverStarted)
		return
	}

	t.setState(tasks.StateQueued)
	t.enqueue(true)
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
