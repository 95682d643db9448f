package master

import (
	"cmp"
	"fmt"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/schedule"
)

// auditInterval is the time between audits. An audit checks at most auditTasks tasks, so that it does
// not hold the lock for long. If there are more, it checks random ones.
const (
	auditInterval = 10 * time.Second
	auditTasks    = 50_000
)

// audit runs every auditInterval. It checks the open tasks for problems that no event would reveal,
// and removes expired circuit breakers and ended tasks.
func (m *Master) audit() {
	m.mu.Lock()
	defer m.scheduleAndUnlock()
	if m.closed {
		return
	}

	m.auditLocked()
	m.sched.Expire(time.Now())
	m.retention.Review()
	m.pruneTracesLocked()
	m.keys.forgetOldRequestsLocked()
	m.room.warnOfUnfetchedLocked()
	m.keepRoomOnReplicasLocked()
	m.auditTimer.Reset(auditInterval)
}

// auditLocked ends tasks for which no worker is left: a worker has rejected the task, and the others
// have since got other tasks of the same run. It also ends tasks that have waited too long for a
// matching worker, and lets tasks return to workers on which they failed long ago.
//
// Then it looks for tasks that have not ended and cannot make progress, because they are in no queue
// and have neither a link nor a timer. Only a bug in this package can cause that. Such tasks are
// counted and logged. They are then queued again, or their worker is dialled if they have one.
func (m *Master) auditLocked() {
	checked := 0
	for _, t := range m.tasks {
		checked++
		if checked > auditTasks {
			break
		}

		if t.open != nil { // the master should be connected to its workers, or dialling them
			m.checkDialledLocked(t)
			continue
		}

		if m.hasNoWorkerLeftLocked(t) {
			text := fmt.Sprintf("refused by %q, and every other worker has refused it too or already has a task of this job", t.extra.refusedBy)
			t.end(tasks.StateFailed, &tasks.Outcome{Code: tasks.Refused, Text: text})
			continue
		}
		unmatched := t.Queued() && m.unmatchedTooLongLocked(t)
		if unmatched || m.missesItsTimeLocked(t) || t.findsNoTrustedWorker() {
			t.failUnscheduled(tasks.NeverReached, m.sched.Explain(t.Class))
			continue
		}

		hasFailedBefore := t.extra != nil && !t.extra.failedAt.IsZero()
		if t.Queued() && hasFailedBefore && time.Since(t.extra.failedAt) > avoidTime {
			t.extra.failedAt = time.Time{}
			m.sched.Forgive(&t.Task, schedule.Unable)
		}

		if m.progressingLocked(t) {
			continue
		}

		m.stats.Stuck++
		m.cfg.log().Error("tasks: retrying a task that made no progress",
			"task", t.ID, "phase", t.phase, "step", t.Step, "attempt", t.attempt)
		if w := t.worker(); w != nil {
			w.dial()
		} else {
			t.requeue()
		}
	}

	for _, w := range m.roster.workers {
		if w.isIdle() {
			m.sched.Wake(&w.Worker) // it may have tasks, or no longer be needed
		}
	}
}

// unmatchedTooLongLocked reports whether t has waited long enough for a matching worker.
// Options.WaitWorkers limits the wait for the first match. After a restart, workers also get
// Config.Grace to come back.
func (m *Master) unmatchedTooLongLocked(t *task) bool {
	o := t.run.Options
	if !o.Unmatched || isOfSchedule(o) || t.Bound != nil {
		return false
	}

	since, wait := t.waitingSince(), o.WaitWorkers
	if lost := t.Class.LostMatch; !lost.Before(since) {
		since = lost
		wait = max(wait, tasks.DetachedWait)
	}

	overdue := time.Since(since) > wait && time.Since(m.resumedAt) > m.cfg.Grace
	return overdue && !m.sched.HasWorker(&t.Task, schedule.Refused, nil)
}

// hasNoWorkerLeftLocked reports whether a worker has rejected t, and all others have tasks of the same run.
func (m *Master) hasNoWorkerLeftLocked(t *task) bool {
	wasRefused := t.extra != nil && t.extra.refusedBy != ""
	return t.Queued() && t.run.Apart != nil && wasRefused && !m.sched.HasWorker(&t.Task, schedule.Refused, nil)
}

// progressingLocked reports whether t will make progress without the audit's help.
func (m *Master) progressingLocked(t *task) bool {
	switch {
	case t.phase != life.Queued && !t.phase.HasAttempts(), t.Queued(), t.Step == schedule.Recording:
		return true
	case t.worker() == nil:
		return false
	}

	return t.worker().isAttended()
}

// checkDialledLocked dials any worker that has an open attempt of t, but is neither connected nor
// being dialled.
func (m *Master) checkDialledLocked(t *task) {
	for open := range t.attempts {
		if w := open.worker(); !w.isAttended() && !open.hasRun() {
			m.stats.Stuck++
			m.cfg.log().Error("tasks: the worker of an attempt was not dialled", "task", t.ID, "attempt", open.number)
			w.dial()
		}
	}
}

// isAttended reports whether w has a link, or will be dialled.
func (w *worker) isAttended() bool {
	return w.link != nil || w.dialling || !w.unreachableSince.IsZero()
}

// missesItsTimeLocked reports whether t belongs to a scheduled run, and has waited long enough for
// a matching worker. It includes tasks that the pacing holds back. Otherwise, a run with -j 1 would
// only fail one task per audit.
func (m *Master) missesItsTimeLocked(t *task) bool {
	r := t.run
	waits := t.Queued() || t.isPaced()
	waitsForAnyWorker := waits && t.Bound == nil
	mayStart := r.phase != life.RunPending && !r.onHoldLocked()
	if !isOfSchedule(r.Options) || !mayStart || !waitsForAnyWorker {
		return false
	}

	since, wait := t.waitingSince(), scheduledWait(r.Options)
	if lost := t.Class.LostMatch; !lost.Before(since) { // a worker matched and went away, while WaitWorkers is for the first match
		since = lost
		wait = max(wait, cmp.Or(r.Options.GiveUp, tasks.DefaultGiveUp))
	}

	overdue := time.Since(since) > wait && m.graceLeftLocked(r.Options.Start.Schedule) == 0
	return overdue && !m.sched.HasWorker(&t.Task, schedule.Refused, nil)
}
