package master

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/store/journal"
)

// Journal stores records on disk. *journal.Journal implements and documents it.
type Journal interface {
	Try(done func(error), rs ...journal.Record)
	Write(done func(error), rs ...journal.Record)
	journal.Reader
}

// SubmissionKind is the kind of journal record whose write a submitter has to wait for, see
// journal.Config.
const SubmissionKind = record.KindRun

// noJournal is a Journal that stores nothing. It is used when Config.Journal is nil.
type noJournal struct{}

func (noJournal) Try(done func(error), _ ...journal.Record)                       { done(nil) }
func (noJournal) Write(done func(error), _ ...journal.Record)                     { done(nil) }
func (noJournal) Get(journal.Kind, tasks.ID) ([]byte, error)                      { return nil, journal.ErrNone }
func (noJournal) Scan(journal.Kind, tasks.ID, func(tasks.ID, []byte) error) error { return nil }
func (noJournal) IDs(journal.Kind, tasks.ID, func(tasks.ID) error) error          { return nil }
func (noJournal) IDsBefore(journal.Kind, tasks.ID, func(tasks.ID) error) error    { return nil }

// isDurable reports whether a submission with these options goes into the journal.
func (m *Master) isDurable(o *tasks.Options) bool {
	return m.cfg.Journal != noJournal{} && !o.Ephemeral
}

// writeThen writes records about an attempt of t. Once they are on disk, it calls the function then under the lock.
// While the disk is full, the records wait.
func (t *task) writeThen(number uint32, what history.What, then func(), rs ...journal.Record) {
	m := t.run.m
	m.room.watchLocked()

	m.cfg.Journal.Write(func(err error) {
		m.mu.Lock()
		defer m.scheduleAndUnlock()

		if err != nil {
			return
		}

		m.cfg.History.Add(history.Event{Name: history.Journaled, Task: t.ID, N: number, What: what})
		if !m.closed {
			then()
		}
	}, rs...)
}

// syncJournal waits until all earlier records are on disk, unless the disk is full or the journal
// has failed.
func (m *Master) syncJournal() { <-m.tryWrite(nil) }

// tryWrite starts writing records, which the journal may refuse if the disk is full. The channel
// receives the result.
func (m *Master) tryWrite(rs []journal.Record) <-chan error {
	stored := make(chan error, 1)
	m.cfg.Journal.Try(func(err error) { stored <- err }, rs...)
	return stored
}

// write stores records in the background, as soon as the disk has space. If the journal fails, they
// are lost.
func (m *Master) write(rs ...journal.Record) { m.cfg.Journal.Write(func(error) {}, rs...) }

// blockBytes is the unit in which the size of journal records is counted.
const blockBytes = 64

// recordBlocks estimates the size on disk of a record with an n-byte value, including its key. The
// unit is blockBytes.
func recordBlocks(n int) uint32 { return uint32(2 + n/blockBytes) }

// KeptQueue describes the unfinished tasks in a journal.
type KeptQueue = record.Queue

// ReadQueue reads the tasks that have not ended from a journal that no Master uses. It does not
// change the journal.
func ReadQueue(j journal.Reader) (KeptQueue, error) { return record.ReadQueue(j) }

// Uses says what the runs in a journal are for.
type Uses = record.Uses
