package master

import (
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/wire"
)

const (
	// lateInterval is the least time between two flushes of a rejoinable batch.
	lateInterval = 100 * time.Millisecond

	// After minTinyTasks tasks in a row that ran less than tinyRunTime, a sync would be a large part of the next one.
	tinyRunTime  = 20 * time.Millisecond
	minTinyTasks = 20
)

// lateAttempts is the attemptLedger of a rejoinable batch. It records an attempt before it is sent, unless the tasks are tiny.
// Then it records the attempt with the next flush, if that is still open. So a crash may repeat the tiny tasks of one lateInterval.
//
// No two attempts may have one number, because a worker would take them for the same. So only first attempts are late,
// and only until a restart. After a crash of a batch with late attempts, a task without a record continues with number 2.
type lateAttempts struct{ b *Batch }

// lateRecords has what waits for the next flush of an attended batch, besides the ends. Master.mu guards it.
type lateRecords struct {
	changed []*task // whose attempts differ from their record
	acks    []lateAck

	flushIsDue bool
	flushedAt  time.Time

	tinyTasks   int  // how many of the last tasks were tiny
	mayLack     bool // the opposite of record.Run.AllRecorded
	allowsLate  bool // the journal has mayLack
	writesAhead bool // no more attempts are late
}

func (l *lateRecords) sendsFirst() bool {
	return l.allowsLate && !l.writesAhead && l.tinyTasks >= minTinyTasks
}

// noteRunTimeLocked is called with each result of an attended batch.
func (b *Batch) noteRunTimeLocked(r *tasks.Result) {
	s := b.stored
	if r.Finished.Sub(r.Started) >= tinyRunTime {
		s.tinyTasks = 0
		return
	}

	s.tinyTasks++
	if s.tinyTasks == minTinyTasks && b.resumes && !s.mayLack && !s.writesAhead {
		s.mayLack = true
		b.m.cfg.Journal.Write(b.allowLateAttempts, b.runRecordLocked())
	}
}

func (b *Batch) allowLateAttempts(writeErr error) {
	b.m.mu.Lock()
	defer b.m.mu.Unlock()

	b.stored.allowsLate = writeErr == nil
}

// endLateAttemptsLocked is called at an orderly stop, after the last flush.
func (b *Batch) endLateAttemptsLocked() {
	if s := b.stored; b.Options.Rejoinable && b.phase.IsOpen() && !s.writesAhead {
		s.writesAhead = true
		s.mayLack = false
		b.ledger.saveRun(b.Run)
	}
}

// mayLackAttempts reports whether a crash may have lost the records of first attempts of a restored run.
func (r *Run) mayLackAttempts() bool {
	return r.batch != nil && r.batch.absence != nil && r.batch.stored.mayLack
}

type lateAck struct {
	link   *wire.Link
	key    wire.Key
	weight int
}

func (l lateAttempts) record(t *task, step schedule.Step, then func(*task)) {
	// An at-most-once task must not start before a restart would know of it.
	if step == schedule.Granting || t.attempt > 1 || !l.b.stored.sendsFirst() {
		l.b.flushLocked()
		recordedAttempts{}.record(t, step, then)
		return
	}

	l.noteChange(t)
	then(t)
}

func (l lateAttempts) closed(t *task, _ uint32) { l.noteChange(t) }
func (l lateAttempts) stopped(t *task)          { l.noteChange(t) }
func (l lateAttempts) restarting(t *task)       { l.noteChange(t) }

func (l lateAttempts) ack(_ *task, link *wire.Link, k wire.Key, weight int) {
	l.b.stored.acks = append(l.b.stored.acks, lateAck{link, k, weight})
	l.b.flushSoonLocked()
}

func (l lateAttempts) noteChange(t *task) {
	l.b.stored.changed = append(l.b.stored.changed, t)
	l.b.flushSoonLocked()
}

// appendAttempts appends the records of the changed tasks that are still open.
func (l *lateRecords) appendAttempts(rs []journal.Record) []journal.Record {
	for _, t := range l.changed {
		if t.hasEnded() {
			continue
		}

		rec := t.attemptRecord()
		rec.Granted = rec.Granted || t.run.Options.AtMostOnce() && t.Step >= schedule.Granted
		rs = append(rs, t.encodeAttempts(rec))
		if t.stopping() {
			rs = append(rs, t.encodeStop())
		}
	}

	l.changed = nil
	return rs
}

func (m *Master) sendAcks(acks []lateAck) {
	for _, a := range acks {
		m.sendAck(a.link, a.key, a.weight)
	}
}

// flushSoonLocked sets a timer for flushLocked, unless there is one.
func (b *Batch) flushSoonLocked() {
	l := &b.stored.lateRecords
	if l.flushIsDue {
		return
	}
	l.flushIsDue = true

	delay := flushInterval
	if b.resumes {
		delay = max(time.Millisecond, time.Until(l.flushedAt.Add(lateInterval)))
	}

	b.m.after(delay, func() {
		l.flushIsDue = false
		l.flushedAt = time.Now()
		b.flushLocked()
	})
}
