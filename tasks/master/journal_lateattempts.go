package master

import (
	"time"

	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/wire"
)

// lateInterval is the least time between two flushes that flushSoonLocked schedules for a rejoinable
// batch.
const lateInterval = 100 * time.Millisecond

// lateAttempts is the attemptLedger of a rejoinable batch. A first attempt that is covered by the
// batch's reservation is sent at once, and is recorded in the next flush if it is still open. Other
// attempts are only sent once they are recorded.
type lateAttempts struct{ b *Batch }

// lateRecords buffers the attempt changes and acks of an attended batch until the next flush.
// Master.mu guards it.
type lateRecords struct {
	changed []*task // tasks whose attempts have changed since they were last recorded
	acks    []lateAck

	flushIsDue bool
	flushedAt  time.Time
}

type lateAck struct {
	link   *wire.Link
	key    wire.Key
	weight int
}

func (l lateAttempts) record(t *task, step schedule.Step, then func(*task)) {
	isFirstOffer := step == schedule.Recording && t.attempt == 1
	if isFirstOffer {
		l.b.stored.reservation.noteOffer(t)
	}

	if !isFirstOffer || !l.b.maySendAtOnce(t) {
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
func (l lateAttempts) started(t *task)          { l.noteChange(t) }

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

// flushSoonLocked schedules a call of flushLocked, unless one is already scheduled.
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
