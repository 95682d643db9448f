package master

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/syntax/oldtext"
)

// restoredBlock describes a block of a batch's tasks while the journal is being read.
type restoredBlock struct {
	retention.Block
	run    tasks.ID
	line   string // the command of its first task, for Summary.Line
	later  bool   // one of its tasks needs a later release
	ended  Counts // the tasks that have ended
	active bool   // one of its tasks has an attempt, or is being cancelled
	found  bool   // its run is in the journal

	keepsChanges bool // its tasks return their changes to a project if they are stopped
}

// readBlocks reads the task blocks of all batches into rs.blocks.
func (rs *restore) readBlocks() {
	for id, b := range rs.Records(record.KindBlock, tasks.ID{}) {
		var rec record.Block
		rs.m.ids.Past(taskid.Plus(id, blockTasks))
		if err := record.Decode(b, &rec); err != nil {
			rs.unreadable[id] = true
			rs.lostBlock = id
			continue
		}

		block := &restoredBlock{Block: retention.Block{Span: record.Span{First: id, Len: len(rec.Specs)}, Inputs: rec.Inputs}, run: rec.Run}
		block.line = lineOf(rec.Specs[0])
		block.later = rec.IsLater()
		block.keepsChanges = keepsChanges(rec.Specs[0])
		rs.blocks = append(rs.blocks, block)
	}
}

// blockOf returns the block that has the task, or nil.
func (rs *restore) blockOf(id tasks.ID) *restoredBlock {
	i, found := slices.BinarySearchFunc(rs.blocks, id, func(b *restoredBlock, id tasks.ID) int { return b.Compare(id) })
	if !found {
		return nil
	}
	return rs.blocks[i]
}

// readEnds counts the ended tasks of each block, and adds ended tasks that aren't in a block to
// rs.ends.
func (rs *restore) readEnds() {
	rs.ends = map[tasks.ID]bool{}
	for id := range rs.AllIDs(record.KindEnd, tasks.ID{}) {
		if b := rs.blockOf(id); b != nil {
			b.ended.Done++
		} else {
			rs.ends[id] = true
		}
	}

	for state, kind := range record.StateKinds {
		for id := range rs.AllIDs(kind, tasks.ID{}) {
			if b := rs.blockOf(id); b != nil {
				b.ended.move(tasks.StateDone, state)
			}
		}
	}
}

// restoreBatch restores a durable batch. A detached batch continues, and a rejoinable one waits for
// its client. Any other batch is interrupted, unless it has already ended.
func (rs *restore) restoreBatch(id tasks.ID, rec *record.Run, size int) error {
	m := rs.m
	blocks := slices.DeleteFunc(slices.Clone(rs.blocks), func(b *restoredBlock) bool { return b.run != id })
	if err := rs.checkBlocks(id, rec, blocks); err != nil {
		return err
	}

	// Only a batch that has ended has totals.
	totals, err := record.Read[record.Totals](rs.Reader, record.KindTotals, id)
	hasEnded := err == nil
	if !hasEnded && !errors.Is(err, journal.ErrNone) {
		return err
	}

	b := m.newBatch(id, rec.Target, rec.Options, max(1, rec.Limit), &storedTasks{item: m.retention.Open(id)})
	b.sealed = true
	b.firstStart = rec.QueuedAt
	b.allocExtraLocked().isRecipe = rec.Recipe
	b.extra.unsent = rec.Unsent

	s := b.stored
	s.item.Bytes = int64(recordBlocks(size)) * blockBytes
	s.item.Why = rec.Why
	s.item.Cause = cmp.Or(rec.Cause, oldtext.Cause(tasks.Cancelled, rec.Why))
	s.item.CancelledBy = rec.CancelledBy
	s.item.Unfetched = rec.Unfetched
	for _, r := range blocks {
		rs.addBlock(b, r)
	}
	b.holdListLocked(rec.List)
	s.known = s.ends

	if hasEnded {
		rs.addRecovered(b, true)
		b.retainListLocked()
		s.item.KeepInputs()
		s.item.ApplyTotals(totals)
		s.item.EachFile(func(c *tasks.Content) { s.item.Bytes += c.Size })
		m.retention.RestoreRecipe(id, rec)
		rs.retain(s.item, &rec.Options)
		return nil
	}

	s.item.HasOutput = rec.Options.Detached && s.ends > 0 // assume so, because the results aren't read here
	s.extremes = *readExtremes(rs.Reader, id)

	isRejoinable := b.resumes && !b.storesFirst
	isAttended := !b.resumes || isRejoinable && rec.Stopped
	if isRejoinable && !isAttended {
		b.sealed = rec.Complete
		b.absence = &clientAbsence{newSortedTasks()}
	}

	// A stopped batch whose client has left is over, unless workers still have its changes.
	awaitsChanges := isAttended && isRejoinable && slices.ContainsFunc(blocks, (*restoredBlock).awaitsChanges)

	rs.addRecovered(b, isAttended && !awaitsChanges)
	s.waiting = int(b.count - b.ended)
	b.counts.Queued = s.waiting
	m.waiting += s.waiting
	if isAttended && !awaitsChanges || s.waiting == 0 && b.sealed {
		cancelsTasks := s.waiting > 0 && !rec.Stopped
		b.interrupted = isAttended && (!rec.Complete || cancelsTasks)
		b.allRead = b.interrupted && rec.Complete
		m.retention.RestoreRecipe(id, rec)
		rs.over = append(rs.over, b)
		return nil
	}

	m.store.addRun(b.Run)
	b.setStartLocked(rec.Start, &b.common, nil)
	rs.restoreChange(b.Run)
	b.openLocked()
	rs.resumePauses(b)

	if n := len(blocks); n > 0 {
		s.reservation.lastWritten = taskid.Plus(blocks[n-1].First, blocks[n-1].Len-1)
	}

	restoreTask := rs.restoreTask
	if awaitsChanges {
		b.interrupted = !rec.Complete
		s.isCancelled = true
		restoreTask = rs.restoreCancelledTask
	} else if isRejoinable && !rec.AllRecorded {
		rs.beginInquiry(b)
	}

	// Load the blocks with attempts or cancellations right away. For a batch with a client, load
	// all blocks.
	for i, block := range s.item.Blocks {
		if block.Loaded || !rs.blockOf(block.First).active && b.absence == nil {
			continue
		}
		stored, ended, err := m.archive.Block(block.First)
		if err == nil {
			err = b.enterBlockLocked(i, stored, ended, life.Restoring, restoreTask)
		}
		if isUnreadable(err) {
			b.setAsideLocked(err)
		} else if err != nil {
			return err
		}
	}

	if rec.Stopped {
		b.stopWaitingLocked()
	}
	b.loadNextLocked()
	if b.count > 0 { // otherwise Add does it
		b.beginLocked()
	}
	return nil
}

// awaitsChanges reports whether a worker may have changes of one of the block's tasks that the master
// hasn't received.
func (b *restoredBlock) awaitsChanges() bool { return b.active && b.keepsChanges }

// restoreCancelledTask restores a task that must not run on, even if no request to stop it was recorded.
func (rs *restore) restoreCancelledTask(t *task) {
	rs.stops[t.ID] = cmp.Or(rs.stops[t.ID], tasks.StopCancel)
	rs.restoreTask(t)
}

// resumePauses continues the pauses after the tasks of b that ended shortly before the restart.
func (rs *restore) resumePauses(b *Batch) {
	if b.pause() == 0 {
		return
	}

	for _, block := range b.stored.item.Blocks {
		for id, value := range rs.Records(record.KindEnd, taskid.Plus(block.First, -1)) {
			if block.Compare(id) != 0 {
				break
			}
			if ended, _, err := record.DecodeStoredEnd(id, value); err == nil { // a damaged result only loses its pause
				b.resumePauseLocked(ended)
			}
		}
	}
}

// checkBlocks returns an error that wraps record.ErrFormat unless this program can read all tasks of a batch.
func (rs *restore) checkBlocks(run tasks.ID, rec *record.Run, blocks []*restoredBlock) error {
	mayLackOne := rec.Blocks == 0 && rec.Options.Detached && rs.lostBlock.Compare(run) > 0
	if mayLackOne || len(blocks) < rec.Blocks && !rs.lostBlock.IsZero() {
		return fmt.Errorf("a block of its tasks: %w", record.ErrFormat)
	}

	for _, b := range blocks {
		if b.later {
			return fmt.Errorf("tasks from %s on: %w", b.First, record.ErrFormat)
		}
		for id := range rs.unreadable {
			if b.Compare(id) == 0 {
				return fmt.Errorf("task %s: %w", id, record.ErrFormat)
			}
		}
	}
	return nil
}

// checkFiles notes the tasks of blocks whose lists of files cannot be read.
func (rs *restore) checkFiles() {
	for id, value := range rs.Records(record.KindFiles, tasks.ID{}) {
		if err := record.Decode(value, new([]record.File)); err != nil {
			rs.unreadable[id] = true
		}
	}
}

// addBlock adds a block to a batch that is restored.
func (rs *restore) addBlock(b *Batch, r *restoredBlock) {
	s := b.stored
	n := r.ended.Tasks()
	r.found = true
	r.Loaded = n == r.Len
	if r.Loaded {
		r.Inputs = nil
	}
	r.Inputs = slices.DeleteFunc(r.Inputs, rs.m.cfg.Contents.Gone) // removed inputs of finished tasks; releasing them would drop a later run's hold
	for i := range r.Inputs {
		rs.m.cfg.Contents.Hold(&r.Inputs[i])
	}

	for id, value := range rs.Records(record.KindFiles, taskid.Plus(r.First, -1)) {
		if r.Compare(id) != 0 {
			break
		}
		var files []record.File
		rs.Note(record.Decode(value, &files))
		for _, f := range files {
			rs.m.cfg.Contents.Hold(f.Content())
			s.item.AddFile(id, f)
		}
	}

	s.item.Blocks = append(s.item.Blocks, r.Block)
	b.count += uint32(r.Len)
	b.ended += uint32(n)
	s.ends += uint32(n)
	for _, state := range record.FinalStates {
		*b.counts.of(state) += *r.ended.of(state)
	}
	b.line = cmp.Or(b.line, r.line)
}
