package master

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/store/journal"
)

// The journal stores the tasks of a durable batch in compressed blocks of up to 1,000. A block is
// written when it is full, and before the first result of one of its tasks. An attended batch writes
// it after a second at the latest, and a detached batch in Commit.
//
// The tasks of a detached batch initially exist only in the journal, and are loaded when needed
// (batch_paging.go).

const (
	blockTasks    = record.BlockTasks
	leastBlock    = 100      // once written with this many tasks, a block isn't extended
	blockSpecs    = 40 << 10 // maximum bytes of specs in a block, so that it needs no file of its own
	flushInterval = time.Second
)

// storedTasks tracks the tasks of a durable batch in the journal. Master.mu guards it.
type storedTasks struct {
	item         *retention.Item // the run's retention item, which lists the blocks
	extremes     record.Extremes
	last         record.Block    // the block to which tasks are being added
	bytes        int             // total size of the specs in last
	blobs        map[string]bool // hashes of the inputs of last
	written      int             // number of tasks of last that are in the journal
	writtenBytes int64           // size of the record that was last written for that block

	ends    uint32           // number of results recorded
	later   []journal.Record // results of an attended batch, waiting for the next flush
	inputs  []*tasks.Content // held until that flush, since a restart may rerun tasks without results
	known   uint32           // number of recorded results that clients may see
	flushes lateFlushes
	waiting int // number of tasks that haven't been loaded into memory
	lateRecords
	reservation reservation
	isCancelled bool // it was stopped, so it must not wait for its client after a restart
	loading     bool
	aside       bool // a block is unreadable, see setAsideLocked
	stopped     bool // the tasks that weren't loaded have been cancelled
}

// lateFlushes counts the journal writes of results that the client has already seen. On a full
// disk, these writes wait for free space.
type lateFlushes struct {
	begun uint32
	ended uint32
	err   error // the error of the first write that failed
}

// lastBlock returns the block to which tasks are added.
func (s *storedTasks) lastBlock() *retention.Block { return &s.item.Blocks[len(s.item.Blocks)-1] }

// full reports whether the task with this spec has to start a new block.
func (s *storedTasks) full(spec []byte) bool {
	n := len(s.last.Specs)
	isFinished := n >= leastBlock && n == s.written
	return n == 0 || n == blockTasks || s.bytes+len(spec) > blockSpecs || isFinished
}

// storeLocked adds a task to the last block, and returns its id.
func (b *Batch) storeLocked(index uint32, t *tasks.Task, spec []byte, needs []string) tasks.ID {
	b.noteRecipeLocked(t)

	s := b.stored
	if s.full(spec) {
		b.flushLocked()
		s.last = record.Block{Run: b.id, Name: b.Options.Name, QueuedAt: schedule.StampOf(time.Now())}
		s.bytes = 0
		s.blobs = map[string]bool{}
		s.written = 0
		s.writtenBytes = 0
		s.item.Blocks = append(s.item.Blocks, retention.Block{Span: record.Span{First: b.m.ids.Take(blockTasks)}, Loaded: !b.Options.Detached})
	}
	if !b.Options.Detached {
		b.flushSoonLocked()
	}

	r := &s.last
	block := s.lastBlock()
	r.Indexes = append(r.Indexes, index)
	r.Specs = append(r.Specs, spec)
	s.bytes = s.bytes + len(spec)
	if len(needs) > 0 {
		r.Needs = append(r.Needs, make([][]string, len(r.Specs)-len(r.Needs))...)
		r.Needs[len(r.Needs)-1] = needs
	}

	for _, c := range contents(t) {
		if s.blobs[c.Blob] {
			continue
		}
		s.blobs[c.Blob] = true
		r.Inputs = append(r.Inputs, *c)
		if !block.Loaded {
			b.m.cfg.Contents.Hold(c)
			block.Inputs = r.Inputs
		}
	}

	block.Len++
	return taskid.Plus(block.First, block.Len-1)
}

// unwritten returns a record with the tasks of the last block, or none if the journal has them all.
func (s *storedTasks) unwritten() []journal.Record {
	if s.written == len(s.last.Specs) {
		return nil
	}

	s.written = len(s.last.Specs)
	s.reservation.lastWritten = taskid.Plus(s.lastBlock().First, s.written-1)

	value := s.last.Encode()
	size := int64(recordBlocks(len(value))) * blockBytes
	s.item.Bytes += size - s.writtenBytes
	s.writtenBytes = size
	return []journal.Record{{Kind: record.KindBlock, ID: s.lastBlock().First, Value: value}}
}

// flushLocked writes everything that the batch has buffered: the tasks of the last block, results
// and attempts. It then sends the postponed acks.
func (b *Batch) flushLocked() {
	rs := append(b.stored.unwritten(), b.stored.later...)
	rs = b.stored.appendAttempts(rs)

	reservation, reserved := b.reserveLocked()
	rs = append(rs, reservation...)

	acks := b.stored.acks
	b.stored.acks = nil

	hasEnds := len(b.stored.later) > 0
	if hasEnds {
		b.stored.flushes.begun++
	}

	inputs := b.stored.inputs
	b.stored.later = nil
	b.stored.inputs = nil

	if len(rs)+len(acks) > 0 {
		b.m.cfg.Journal.Write(func(err error) {
			if err == nil {
				b.m.sendAcks(acks)
			}
			if err == nil && reserved != nil {
				reserved()
			}
			for _, c := range inputs {
				b.m.cfg.Contents.Release(c)
			}
			if hasEnds {
				b.lateFlushEnded(err)
			}
		}, rs...)
	}
}

// lateFlushEnded notes that buffered results have been written, and wakes the followers that are
// waiting to read them from the journal.
func (b *Batch) lateFlushEnded(err error) {
	b.m.mu.Lock()
	defer b.m.mu.Unlock()

	flushes := &b.stored.flushes
	flushes.ended++
	flushes.err = cmp.Or(flushes.err, err)

	for f := range b.followers {
		f.changed.ring()
	}
}

// Commit seals the batch. If the batch is detached, its tasks start as soon as all of them are on
// disk, and an error discards them all. The error is a *DuplicateError if the batch's key belongs
// to another run.
func (b *Batch) Commit() error {
	_, err := b.m.keys.submit(b.m.ctx, b.Options, func() (*Run, error) { return b.Run, b.commit() })
	if errors.Is(err, tasks.ErrDuplicate) || errors.Is(err, ErrNothingToRepeat) {
		b.Cancel(tasks.StopCancel)
	}
	return err
}

func (b *Batch) commit() error {
	m := b.m
	isStored, err := b.storeAll()

	m.mu.Lock()
	defer m.scheduleAndUnlock()

	switch {
	case b.phase == life.RunDiscarded && isStored: // it was cancelled meanwhile
		m.write(journal.Record{Kind: record.KindRun, ID: b.id})
	case b.phase != life.RunAccepting:
	case err != nil:
		b.discardLocked()
		return err
	default:
		b.counts.Queued += b.stored.waiting
		m.waiting += b.stored.waiting
		m.store.addRun(b.Run)
		m.acceptRoundLocked(b.Run)
		b.openLocked()
		defer b.beginLocked()
	}

	b.sealLocked()
	b.set.refill()
	return nil
}

// storeAll writes the inputs and records of an uncommitted batch to disk. It reports false if it
// failed, or if the batch was no longer waiting for Commit.
func (b *Batch) storeAll() (bool, error) {
	m := b.m
	if err := b.syncInputs(); err != nil {
		return false, notKept{err}
	}

	m.mu.Lock()
	if b.phase != life.RunAccepting {
		m.mu.Unlock()
		return false, nil
	}
	stored := m.room.storeLocked(append(b.stored.unwritten(), b.runRecordLocked())...)
	m.mu.Unlock()

	if err := stored.wait(m.ctx); err != nil {
		return false, err
	}
	b.addCommitted()
	return true, nil
}

// maxSyncs is the number of blobs that are synced concurrently. The store combines concurrent syncs
// into groups.
const maxSyncs = 256

// syncInputs syncs the input files of an uncommitted batch to disk.
func (b *Batch) syncInputs() error {
	inputs := map[string]*tasks.Content{}

	b.m.mu.Lock()
	if b.phase == life.RunAccepting {
		for _, block := range b.stored.item.Blocks {
			for i := range block.Inputs {
				inputs[block.Inputs[i].Blob] = &block.Inputs[i]
			}
		}
	}
	b.m.mu.Unlock()

	return b.m.syncAll(slices.Collect(maps.Values(inputs)))
}

// syncAll syncs the blobs cs to disk in parallel, and returns the first error.
func (m *Master) syncAll(cs []*tasks.Content) error {
	g, ctx := errgroup.WithContext(m.ctx)
	g.SetLimit(maxSyncs)
	for _, c := range cs {
		if ctx.Err() == nil {
			g.Go(func() error { return m.cfg.Contents.Sync(c) })
		}
	}

	if err := g.Wait(); err != nil {
		return err
	}
	return m.ctx.Err()
}

// discardLocked removes an uncommitted batch.
func (b *Batch) discardLocked() {
	b.moveLocked(life.RunDiscarded)
	b.sealLocked()
	b.stored.waiting = 0 // so that a second Cancel finds nothing to record

	b.m.retention.Discard(b.stored.item)
}
