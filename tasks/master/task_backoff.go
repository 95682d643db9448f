package master

import (
	"cmp"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/schedule"
)

// This file requeues tasks after a delay, and makes them avoid workers on which they failed.
// Package internal/life decides when.

// avoidTime is how long a task avoids workers on which it has failed.
const avoidTime = 10 * time.Minute

// planDelay makes t wait before its next attempt, unless it already has to wait longer. Call it
// before the attempt is closed, because the record that closes an attempt also stores the delay.
func (t *task) planDelay(d life.Delay) {
	if d == (life.Delay{}) {
		return
	}

	m := t.run.m
	if length := m.drawDelayLocked(d); length > t.delayLeft() {
		t.allocExtra().delay = m.newDelayLocked(length)
	}
}

// delayLeft returns how long t must still wait before its next attempt.
func (t *task) delayLeft() time.Duration {
	if t.extra == nil || t.extra.delay == nil {
		return 0
	}
	return t.extra.delay.Left(t.run.m.cfg.Now())
}

func (m *Master) newDelayLocked(length time.Duration) *record.Delay {
	return &record.Delay{Until: schedule.StampOf(m.cfg.Now().Add(length)), Length: length}
}

// retryDelay blocks a single task until the delay before its next attempt is over.
type retryDelay struct {
	delay *record.Delay
	task  *task // nil once the task is no longer blocked
}

func (d *retryDelay) add(t *task) {
	m := t.run.m
	d.task = t
	m.after(d.delay.Left(m.cfg.Now()), func() {
		if d.task != nil {
			t.extra.delay = nil // the wait is over, even if the clock was set back
			t.requeue()
		}
	})
}

func (d *retryDelay) remove(t *task) {
	d.task = nil
	t.extra.delay = nil
}

func (d *retryDelay) reason(t *task) *tasks.Wait {
	return cmp.Or(t.run.diskReasonLocked(), &tasks.Wait{Code: tasks.WaitRetryDelay, At: d.delay.Until.Time()})
}

// requeue queues t again as soon as its planned delay is over. If t has open attempts, review decides instead.
func (t *task) requeue() {
	if t.open != nil {
		t.withdrawEntry()
		t.review()
		return
	}

	if t.Stop != 0 {
		t.withdrawEntry() // so that the result doesn't mention a worker
		t.end(tasks.StateCancelled, &life.NeverStarted)
		return
	}

	if t.delayLeft() > 0 {
		t.block(&retryDelay{delay: t.extra.delay})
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

// avoidWorker makes the task avoid the worker of a for avoidTime, or permanently if the worker
// refused it.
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
