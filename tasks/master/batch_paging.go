package master

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/master/internal/archive"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// The waiting tasks of a detached batch exist only in the journal. They are loaded block by block,
// so a million inputs need little more memory than 20,000.

const (
	// These limit how many unstarted tasks are in memory. Running tasks are limited by the slots of
	// the pool.
	loadedTasks = 20_000 // each batch gets this divided by len(Master.runs)
	leastLoaded = 2000   // minimum for each batch
)

// loadNextLocked starts loading the next block of tasks, if the batch has too few queued tasks in
// memory.
func (b *Batch) loadNextLocked() {
	s := b.stored
	if s.waiting == 0 || s.loading || s.aside {
		return
	}
	if b.m.closed || b.phase == life.RunAccepting {
		return
	}
	ready := b.counts.Queued - s.waiting
	if ready >= max(leastLoaded, loadedTasks/len(b.m.runs)) {
		return
	}

	s.loading = true
	i := slices.IndexFunc(s.item.Blocks, func(t retention.Block) bool { return !t.Loaded })
	first := s.item.Blocks[i].First
	b.m.wg.Go(func() {
		err := b.load(i, first)

		b.m.mu.Lock()
		defer b.m.mu.Unlock()

		s.loading = false
		if err != nil {
			b.m.cfg.log().Error("tasks: can't read waiting tasks, will retry", "run", b.id, "err", err)
			b.m.after(roomInterval, b.loadNextLocked)
			return
		}
		b.loadNextLocked()
	})
}

// load reads block i from the journal and starts its tasks. first is the id of the block's first
// task.
func (b *Batch) load(i int, first tasks.ID) error {
	rec, ended, err := b.m.archive.Block(first)

	b.m.mu.Lock()
	defer b.m.scheduleAndUnlock()

	if err == nil {
		err = b.enterBlockLocked(i, rec, ended, life.Accepting, (*task).start)
	}
	if isUnreadable(err) {
		b.setAsideLocked(err)
		return nil
	}

	b.advanceLocked()
	return err
}

// loadTask loads the block that contains the task id, if that task exists only in the journal.
func (m *Master) loadTask(id tasks.ID) error {
	m.mu.Lock()
	for _, b := range m.waitingBatchesLocked() {
		i := slices.IndexFunc(b.stored.item.Blocks, func(t retention.Block) bool { return !t.Loaded && t.Compare(id) == 0 })
		if i >= 0 {
			first := b.stored.item.Blocks[i].First
			m.mu.Unlock()
			return b.load(i, first)
		}
	}

	m.mu.Unlock()
	return nil
}

// waitingBatchesLocked returns the batches with tasks that haven't been loaded from the journal
// yet.
func (m *Master) waitingBatchesLocked() (batches []*Batch) {
	if m.waiting > 0 {
		for _, r := range m.runs {
			if r.set.unloaded() > 0 {
				batches = append(batches, r.batch)
			}
		}
	}
	return batches
}

// enterBlockLocked creates the unfinished tasks of block i in memory, or none of them if there is
// an error. It calls start for each task, to queue or continue it.
func (b *Batch) enterBlockLocked(i int, rec *record.Block, ended map[tasks.ID]bool, phase life.Phase, start func(*task)) error {
	m, s := b.m, b.stored
	block := &s.item.Blocks[i]
	if m.closed || s.stopped || block.Loaded {
		return nil
	}

	open, err := b.decodeBlockLocked(block.First, rec, ended)
	for _, o := range open {
		defer m.sched.Leave(o.class)
	}
	if err != nil {
		return err
	}

	block.Loaded = true
	m.loadedBlocks.Add(1)
	for _, o := range open {
		s.waiting--
		m.waiting--
		b.counts.Queued--

		t := &task{index: rec.Indexes[o.position], queuedAt: rec.QueuedAt}
		t.ID = taskid.Plus(block.First, o.position)
		b.enterLocked(phase, o.class, t, &o.what, rec.Specs[o.position])
		start(t)
	}

	for c := range block.Inputs { // the tasks have taken their own holds
		m.cfg.Contents.Release(&block.Inputs[c])
	}
	block.Inputs = nil
	return nil
}

// decodedTask is a task that was read from a block, but hasn't been added to the Master yet.
type decodedTask struct {
	position int
	what     tasks.Task
	class    *schedule.Class
}

// decodeBlockLocked decodes the unfinished tasks of a block. The caller must call Scheduler.Leave
// for the class of each returned task, even after an error.
func (b *Batch) decodeBlockLocked(first tasks.ID, rec *record.Block, ended map[tasks.ID]bool) (open []decodedTask, err error) {
	for n, spec := range rec.Specs {
		if ended[taskid.Plus(first, n)] {
			continue
		}

		what, err := wire.DecodeTask(spec)
		if err != nil {
			return open, fmt.Errorf("%w: %w", record.ErrFormat, err)
		}
		sub := b.submissionOf(&what, rec.NeedsOf(n))
		c, err := b.m.sched.Class(&sub, b.id)
		if err != nil {
			return open, err
		}

		b.m.sched.Enter(c)
		open = append(open, decodedTask{n, what, c})
	}
	return open, nil
}

// stopWaitingLocked cancels the tasks that haven't been loaded from the journal, and returns their
// number.
func (b *Batch) stopWaitingLocked() int {
	s := b.stored
	if s.waiting == 0 {
		return 0
	}

	n := s.waiting
	s.stopped = true
	s.waiting = 0
	s.item.Why = cmp.Or(s.item.Why, b.haltLocked().text)
	s.item.Cause = cmp.Or(s.item.Cause, b.haltLocked().cause)
	s.item.CancelledBy = cmp.Or(s.item.CancelledBy, b.allocExtraLocked().cancelledBy)
	b.m.waiting -= n
	b.counts.Queued -= n
	b.counts.Cancelled += n
	b.lastEnd = schedule.StampOf(time.Now())
	b.ended += uint32(n)

	never := s.notLoaded()
	b.addStoppedLocked(never)
	s.item.KeepInputs()
	b.m.write(b.runRecordLocked())

	for f := range b.followers {
		if f.all {
			f.past.blocks = append(f.past.blocks, never...)
			f.changed.ring()
		}
	}

	b.taskEnded.ring()
	b.m.conditions.taskBells.ringAll()
	b.endIfDoneLocked()
	return n
}

// notLoaded returns the blocks that were not loaded.
func (s *storedTasks) notLoaded() []retention.Block {
	return slices.DeleteFunc(slices.Clone(s.item.Blocks), func(b retention.Block) bool { return b.Loaded })
}

// eachStored yields the state of each task of a durable batch.
func (b *Batch) eachStored(yield func(tasks.Result) bool) {
	b.m.mu.Lock()
	blocks := slices.Clone(b.stored.item.Blocks)
	b.m.mu.Unlock()

	for id := range retention.EachID(blocks) {
		r, err := b.m.Task(id)
		if err == nil && !yield(r) {
			return
		}
	}
}

// notable returns up to maxNotable running or unsuccessful tasks of the batch, trimmed for use in
// lists.
func (b *Batch) notable() (rs []tasks.Result) {
	m := b.m
	m.mu.Lock()
	running := slices.Collect(b.tasksInLocked(m.lists[runningList]))
	blocks := slices.Clone(b.stored.item.Blocks)
	m.mu.Unlock()

	for _, a := range m.snapshots(running[:min(len(running), maxNotable)], nil) {
		rs = append(rs, *archive.Trim(a.Result))
	}

	s := record.Scanner{Reader: m.cfg.Journal} // a read error only shortens the list
	for _, kind := range record.StateKinds {
		for id := range s.Marked(kind, retention.SpansOf(blocks)) {
			if len(rs) == maxNotable {
				break
			}
			if r, _, err := m.archive.Task(id); err == nil {
				rs = append(rs, *archive.Trim(r))
			}
		}
	}

	slices.SortFunc(rs, func(a, b tasks.Result) int { return cmp.Compare(a.Index, b.Index) })
	return rs
}
