package master

import (
	"time"

	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/wire"
)

// attemptLedger records the attempts of a run, so that a restarted master knows which workers may run them. Master.mu guards it.
type attemptLedger interface {
	// record stores the newest attempt of t before it is sent or granted. While the write is in
	// progress, t is in the given step. Afterwards record calls then, unless the attempt or step of
	// t has changed in the meantime.
	record(t *task, step schedule.Step, then func(*task))

	// closed records that an attempt has ended without ending t.
	closed(t *task, number uint32)

	// stopped records that t is being cancelled. restarting records that t has stopped its worker's
	// agent.
	stopped(t *task)
	restarting(t *task)

	// started notes that the start of an attempt was counted for its rate limits, so that a restart does not count it again.
	started(t *task)

	// ack acknowledges a result once the end or retry of t is safely recorded. The worker then
	// forgets the attempt.
	ack(t *task, l *wire.Link, k wire.Key, weight int)
}

// unrecordedAttempts is the attemptLedger for runs that don't survive a restart. It stores nothing.
type unrecordedAttempts struct{}

func (unrecordedAttempts) record(t *task, _ schedule.Step, then func(*task)) { then(t) }
func (unrecordedAttempts) closed(*task, uint32)                              {}
func (unrecordedAttempts) stopped(*task)                                     {}
func (unrecordedAttempts) restarting(*task)                                  {}
func (unrecordedAttempts) started(*task)                                     {}

func (unrecordedAttempts) ack(t *task, l *wire.Link, k wire.Key, weight int) {
	t.run.m.sendAck(l, k, weight)
}

// recordedAttempts is the attemptLedger for durable submissions and detached batches, which continue
// after a restart. It writes each change to the journal.
type recordedAttempts struct{}

func (recordedAttempts) record(t *task, step schedule.Step, then func(*task)) {
	number := t.attempt
	t.run.m.sched.Advance(&t.Task, step)

	ifUnchanged := func() {
		if t.attempt == number && t.Step == step {
			then(t)
		}
	}
	t.writeThen(number, history.TheAttempt, ifUnchanged, t.encodeAttempts(t.attemptRecord()))
}

func (recordedAttempts) closed(t *task, number uint32) {
	cfg := &t.run.m.cfg
	e := history.Event{Name: history.Journaled, Task: t.ID, N: number, What: history.TheResult}

	cfg.Journal.Write(func(err error) {
		if err == nil {
			cfg.History.Add(e)
		}
	}, t.encodeAttempts(t.attemptRecord()))
}

func (recordedAttempts) stopped(t *task) { t.run.m.write(t.encodeStop()) }

func (t *task) encodeStop() journal.Record {
	return journal.Record{Kind: record.KindCancel, ID: t.ID, Value: record.Encode(t.Stop)}
}

func (recordedAttempts) restarting(t *task) {
	rec := t.attemptRecord()
	rec.Granted = true
	t.run.m.write(t.encodeAttempts(rec))
}

func (recordedAttempts) started(t *task) {
	rec := t.attemptRecord()
	rec.Granted = t.run.Options.AtMostOnce()
	t.run.m.write(t.encodeAttempts(rec))
}

func (recordedAttempts) ack(t *task, l *wire.Link, k wire.Key, weight int) {
	m := t.run.m
	m.cfg.Journal.Write(func(err error) {
		if err == nil {
			m.sendAck(l, k, weight)
		}
	})
}

func (t *task) encodeAttempts(rec record.Attempt) journal.Record {
	t.hasRecord = true
	return journal.Record{Kind: record.KindAttempt, ID: t.ID, Value: record.Encode(&rec)}
}

// attemptRecord returns the record of the attempts of t: the newest one, and the older ones that are open.
func (t *task) attemptRecord() record.Attempt {
	rec := record.Attempt{N: t.attempt, Starts: t.starts, Retries: t.retries, Over: true}
	if t.extra != nil {
		rec.Deaths = t.extra.deaths
		rec.Unable = t.Avoided(schedule.Unable)
		rec.Failed = t.Avoided(schedule.Failed)
		rec.Past = t.extra.past
		rec.Delay = t.extra.delay
	}
	if env := t.run.environmentLocked(); env != nil {
		rec.SetupRetries = env.retries.begun
		rec.SetupDelay = env.retries.delay
	}

	if t.Step == schedule.Recording {
		rec.SetNewest(openRecord(t.attempt, ownerOf(t.Worker), schedule.StampOf(time.Now())))
		if !t.run.Options.AtMostOnce() {
			rec.Starts++ // from here on it may start
		}
	}
	if t.Step == schedule.Granting {
		rec.Granted = true
		rec.Starts++
	}

	for a := range t.attempts {
		open := openRecord(a.number, a.worker(), a.sentAt)
		open.Restarting = a.extra != nil && a.extra.restarting
		open.StartCounted = a.hold() != nil && !a.hold().IsStarting()
		if a.number == t.attempt {
			rec.SetNewest(open)
		} else {
			rec.Older = append(rec.Older, open)
		}
	}
	return rec
}

func openRecord(number uint32, w *worker, sent schedule.Stamp) record.Open {
	return record.Open{N: number, Worker: w.ID, Name: w.Info.Name, Boot: w.boot, Sent: sent}
}
