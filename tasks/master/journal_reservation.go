package master

import (
	"maps"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention"
	"github.com/scagent/scagent/tasks/store/journal"
)

// minReserved is the minimum number of tasks that a reservation covers beyond the newest offered
// task.
const minReserved = 64

// reservation records in advance that a range of a rejoinable batch's tasks may be sent, so that
// free slots needn't wait for the disk. It can't say which worker will get which task, so after a
// crash the master asks them all (journal_inquiry.go). Master.mu guards it.
type reservation struct {
	isNeeded bool // the opposite of record.Run.AllRecorded
	isOff    bool // no more attempts are reserved, because the master is closing

	// The last task and the workers' boot ids in the reservation that is on disk.
	last  tasks.ID
	boots map[*worker]string

	workers   map[*worker]bool // workers that have been offered a task
	newest    tasks.ID         // the newest task that was offered
	offers    int              // number of offers since the last write began
	isWriting bool

	lastWritten tasks.ID // the last task in the blocks that were flushed
}

func (r *reservation) noteOffer(t *task) {
	if r.workers == nil {
		r.workers = map[*worker]bool{}
	}

	r.workers[t.worker()] = true
	r.newest = laterID(r.newest, t.ID)
	r.offers++
}

func laterID(a, b tasks.ID) tasks.ID {
	if a.Compare(b) > 0 {
		return a
	}
	return b
}

// maySendAtOnce reports whether the first attempt of t can be sent without waiting for its own
// journal record.
func (b *Batch) maySendAtOnce(t *task) bool {
	r := &b.stored.reservation
	if r.isOff {
		return false
	}

	// If a program only makes each call after receiving the previous result, the call can't be
	// reserved in advance. If a crash loses such a call, the program sends it again as a new task.
	if t.ID.Compare(r.lastWritten) > 0 {
		return t.Class.Kind().ReturnsValue() && t.Class.IsShort()
	}

	w := t.worker()
	return t.ID.Compare(r.last) <= 0 && r.boots[w] == w.boot
}

// reserveLocked returns the records that extend the reservation, if that is needed. They must be
// written in the same flush as all blocks and attempts. If stored isn't nil, call it when that
// flush has succeeded.
func (b *Batch) reserveLocked() (rs []journal.Record, stored func()) {
	s := b.stored
	r := &s.reservation
	if len(r.workers) == 0 || r.isOff || r.isWriting || b.storesFirst || !b.phase.IsOpen() {
		return nil, nil
	}

	// The reservation must last until the next one is on disk, even if the rate of offers doubles.
	rec := record.Reservation{Last: laterID(r.last, s.idAfter(r.newest, max(minReserved, 4*r.offers)))}

	boots := map[*worker]string{}
	for w := range r.workers {
		if w.link == nil { // a restart need not wait for it
			delete(r.workers, w)
			delete(r.boots, w)
			continue
		}
		boots[w] = w.boot
		rec.Workers = append(rec.Workers, openRecord(1, w, 0))
	}
	if rec.Last == r.last && maps.Equal(boots, r.boots) {
		return nil, nil
	}

	if !r.isNeeded {
		r.isNeeded = true
		rs = append(rs, b.runRecordLocked())
	}
	r.isWriting = true
	r.offers = 0

	return append(rs, journal.Record{Kind: record.KindReservation, ID: b.id, Value: record.Encode(&rec)}), func() {
		b.m.mu.Lock()
		defer b.m.mu.Unlock()

		r.last = rec.Last
		r.boots = boots
		r.isWriting = false
		b.flushSoonLocked() // to cover the tasks and workers that were added during the write
	}
}

// idAfter returns the id of the task n positions after id, or the id of the last task if there are
// fewer.
func (s *storedTasks) idAfter(id tasks.ID, n int) tasks.ID {
	blocks := s.item.Blocks
	i, _ := slices.BinarySearchFunc(blocks, id, func(b retention.Block, id tasks.ID) int { return b.Compare(id) })

	position, _ := blocks[i].Position(id)
	for position += n; position >= blocks[i].Len && i < len(blocks)-1; i++ {
		position -= blocks[i].Len
	}
	return taskid.Plus(blocks[i].First, min(position, blocks[i].Len-1))
}

// endReservationLocked records that all attempts are in the journal, so that the next start needn't
// ask the workers. It is called during an orderly stop, after the last flush.
func (b *Batch) endReservationLocked() {
	if !b.Options.Rejoinable || !b.phase.IsOpen() || b.inquiry != nil {
		return
	}

	r := &b.stored.reservation
	r.isOff = true
	r.isNeeded = false
	b.ledger.saveRun(b.Run)
}
