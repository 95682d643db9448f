package master

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/store/journal"
)

// fetchGrace is how long the files of a task are protected after its client got the result. The
// client needs this time to fetch them.
const fetchGrace = 10 * time.Minute

// unfetchedAge is how long the files of a detached run are protected if nobody fetches them.
const unfetchedAge = 7 * 24 * time.Hour

// blockBytes is the unit in which the size of journal records is counted.
const blockBytes = 64

// recordBlocks returns the approximate size on disk of a record with n bytes, key included, in blockBytes.
func recordBlocks(n int) uint32 { return uint32(2 + n/blockBytes) }

// retention bounds the age, number and size of ended tasks on disk. Its items are the ended runs in
// the journal, and the ended tasks outside the journal that have files. Master.mu guards it.
type retention struct {
	cfg           *Config
	m             *Master
	good, failed  retainedQueue
	retainedTotal                            // of both queues
	newest        *retainedItem              // the item that was added last
	byID          map[tasks.ID]*retainedItem // the items with files or blocks, and the protected ones

	deliveredValues deliveredValues
}

// retainedQueue has items in the order of their ends.
type retainedQueue struct {
	items []*retainedItem
	retainedTotal
}

// retainedTotal has the number of tasks and the size of items. A block counts as one task.
type retainedTotal struct {
	tasks       int
	bytes       int64
	recordBytes int64 // the part of bytes that is in the journal
}

func (t *retainedTotal) add(e *retainedItem, sign int) {
	t.tasks += sign * (len(e.tasks) + len(e.blocks))
	t.bytes += int64(sign) * e.bytes
	t.recordBytes += int64(sign) * e.recordBytes
}

// exceeds reports whether any of the figures is above its limit.
func (t *retainedTotal) exceeds(limit retainedTotal) bool {
	return t.tasks > limit.tasks || t.bytes > limit.bytes || t.recordBytes > limit.recordBytes
}

// retainedItem is an item of the retention: a run, or a task outside the journal. Master.mu guards it. A run leaves the
// journal as a whole. If only the end of one of its tasks were removed, the next start would run this
// task again.
type retainedItem struct {
	id             tasks.ID // of the run, or of the task outside the journal
	tasks          []tasks.ID
	blocks         []taskBlock   // instead of tasks, for a batch in the journal; then not nil
	durable        bool          // in the journal
	hasFailed      bool          // a task has ended without success
	hadFiles       bool          // its tasks made files, which may have been removed since
	unfetched      bool          // the run is detached, its tasks made files, and no client has said that it has them all
	spare          bool          // a client has its outputs, which stay for a retry; see Run.KeepFetched
	endedAt        time.Duration // when the last task ended, by Config.Clock
	protectedUntil time.Duration // the item is not removed before this time of Config.Clock
	bytes          int64         // on disk, with the files
	recordBytes    int64         // on disk, without the files; set when the retention gets the item
	why            string        // why the master has cancelled the tasks of a batch that have no result, if it has
	cause          *tasks.Cause  // behind why
	cancelledBy    string        // the user who has cancelled these tasks, if one has
	// files are held until the item is removed. A task without files has no entry.
	files map[tasks.ID][]record.File
}

// forever is later than any time of Config.Clock.
const forever = time.Duration(math.MaxInt64)

// addOutputs adds the files that a task made.
func (e *retainedItem) addOutputs(id tasks.ID, files []tasks.OutputFile) {
	eachFile(files, func(c *tasks.Content) { e.addFile(id, record.File{Blob: c.Blob, Size: c.Size}) })
}

// addInputs adds contents that a task needs when it is run again.
func (e *retainedItem) addInputs(id tasks.ID, inputs ...*tasks.Content) {
	for _, c := range inputs {
		e.addFile(id, record.File{Blob: c.Blob, Size: c.Size, Input: true})
	}
}

func (e *retainedItem) addFile(id tasks.ID, f record.File) {
	if e.files == nil {
		e.files = map[tasks.ID][]record.File{}
	}

	e.hadFiles = true
	e.files[id] = append(e.files[id], f)
	e.bytes += f.Size
}

// eachFile calls do with each file of the item.
func (e *retainedItem) eachFile(do func(*tasks.Content)) {
	for _, files := range e.files {
		for _, f := range files {
			do(f.Content())
		}
	}
}

// keepInputs adds the inputs of blocks that were not loaded to the files, so that their cancelled tasks can be run again.
func (e *retainedItem) keepInputs() {
	for i, block := range e.blocks {
		for _, c := range block.inputs {
			e.addInputs(block.First, &c)
		}
		e.blocks[i].inputs = nil
	}
}

// protection returns until when an item is protected, by Config.Clock, if its last client had the results at a time.
func (e *retainedItem) protection(delivered time.Duration) time.Duration {
	switch {
	case e.unfetched:
		return e.endedAt + unfetchedAge
	case len(e.files) > 0:
		return delivered + fetchGrace
	}
	return 0
}

// add adds an item that has just ended, and enforces the bounds. With hasClient, it is protected until delivered is called.
func (s *retention) add(e *retainedItem, hasClient bool) {
	e.protectedUntil = e.protection(e.endedAt)
	if hasClient {
		e.protectedUntil = forever
	}

	s.restore(e)
	s.expire()
}

// queueOf returns the queue for an item.
func (s *retention) queueOf(e *retainedItem) *retainedQueue {
	if e.hasFailed {
		return &s.failed
	}
	return &s.good
}

// restore adds an item without enforcing the bounds.
func (s *retention) restore(e *retainedItem) {
	e.recordBytes = e.bytes
	e.eachFile(func(c *tasks.Content) { e.recordBytes -= c.Size })

	q := s.queueOf(e)
	q.items = append(q.items, e)
	q.add(e, 1)
	s.retainedTotal.add(e, 1)
	s.newest = e
	s.m.checkpoints.retain(e)
	if !e.hasFailed {
		delete(s.m.consumers.own, e.id)
	}
	if j := s.m.retried[e.id]; j != nil {
		j.ended = append(j.ended, e)
	}
	if len(e.files) > 0 || e.protectedUntil > 0 {
		s.byID[e.id] = e
	}
}

// delivered is called when a client has the results of an item. From then on, the item is protected
// only while a client may fetch its files.
func (s *retention) delivered(id tasks.ID) {
	e := s.byID[id]
	if e == nil || e.blocks != nil && e.endedAt == 0 { // a batch that has not ended
		return
	}

	e.protectedUntil = e.protection(s.cfg.Clock.Now())
	if e.protectedUntil == 0 && e.blocks == nil {
		delete(s.byID, id)
	}
}

// expire removes items that are too old, and others while they are too many or too large: the oldest without failures first,
// unless those with failures take more than half of the room. The newest item stays.
func (s *retention) expire() {
	now := s.cfg.Clock.Now()
	tooOld := func(e *retainedItem) bool { return now-e.endedAt > s.cfg.Retain }
	for _, q := range []*retainedQueue{&s.good, &s.failed} {
		for removed := true; removed; {
			removed = s.removeOldest(q, now, tooOld)
		}
	}

	notNewest := func(e *retainedItem) bool { return e != s.newest }
	limit := retainedTotal{tasks: s.cfg.MaxRetained, bytes: s.cfg.RetainBytes, recordBytes: s.maxRecordBytes()}
	half := retainedTotal{tasks: limit.tasks / 2, bytes: limit.bytes / 2, recordBytes: limit.recordBytes / 2}
	for s.exceeds(limit) {
		first, then := &s.good, &s.failed
		if s.failed.exceeds(half) {
			first, then = then, first
		}

		removed := s.removeOldest(first, now, notNewest)
		if !removed {
			removed = s.removeOldest(then, now, notNewest)
		}
		if !removed {
			return
		}
	}
}

// removeOldest removes the oldest item of a queue that is not protected, if it may go. It reports whether it did.
func (s *retention) removeOldest(q *retainedQueue, now time.Duration, mayGo func(*retainedItem) bool) bool {
	i := slices.IndexFunc(q.items, func(e *retainedItem) bool { return s.mayRemove(e, now) })
	if i < 0 || !mayGo(q.items[i]) {
		return false
	}

	e := q.items[i]
	copy(q.items[1:], q.items[:i]) // the rest may be 100,000 items
	q.items[0] = nil
	q.items = q.items[1:]
	s.removeJob(e)
	return true
}

// evict removes the oldest items until it has freed n bytes, and returns their ids and how many bytes it freed. It
// leaves the items that free nothing, see freedBy.
func (s *retention) evict(n int64, minValueBytes int) (ids []tasks.ID, freed int64) {
	now := s.cfg.Clock.Now()
	for _, q := range []*retainedQueue{&s.good, &s.failed} {
		var evicted []*retainedItem
		q.items = slices.DeleteFunc(q.items, func(e *retainedItem) bool {
			if freed >= n || !s.mayRemove(e, now) {
				return false
			}

			gain := s.freedBy(e, minValueBytes)
			if gain == 0 {
				return false
			}
			freed += gain
			ids = append(ids, e.id)
			evicted = append(evicted, e)
			return true
		})

		for _, e := range evicted {
			s.removeJob(e)
		}
	}
	return ids, freed
}

// remove deletes an item from memory and disk. The caller takes it out of s.items.
func (s *retention) remove(e *retainedItem) {
	s.m.checkpoints.removeJob(e.id)
	s.m.recipes.remove(e.id)
	s.queueOf(e).add(e, -1)
	s.retainedTotal.add(e, -1)
	delete(s.byID, e.id)
	if s.newest == e {
		s.newest = nil
	}

	s.m.store.forgetItem(e)
	s.m.keys.forgetLocked(e.id)
	s.m.consumers.forgetLocked(e.id)
	e.eachFile(s.cfg.Contents.Discard)
	if !e.durable {
		return
	}

	if s.cfg.History.On() {
		s.cfg.History.Add(history.Event{Name: history.Forgotten, Tasks: e.forgotten()})
	}

	gone := []journal.Record{
		{Kind: record.KindRun, ID: e.id},
		{Kind: record.KindTotals, ID: e.id},
		{Kind: record.KindFetched, ID: e.id},
		{Kind: record.KindChange, ID: e.id},
		{Kind: record.KindSetupLogs, ID: e.id},
	}
	for _, id := range e.tasks {
		gone = record.AppendEndRemoval(gone, id)
		if e.hadFiles {
			gone = append(gone, journal.Record{Kind: record.KindFetched, ID: id})
		}
	}
	s.cfg.Journal.Write(func(error) {}, gone...) // after an error the next start finds and removes them
	s.removeBlocks(e.blocks)
}

// removeFiles removes the files that one task of an item made. It does nothing if there are none.
func (s *retention) removeFiles(item, id tasks.ID) {
	e := s.byID[item]
	if e == nil {
		return
	}

	inputs := slices.DeleteFunc(e.files[id], func(f record.File) bool {
		if f.Input {
			return false
		}

		s.cfg.Contents.Discard(f.Content())
		e.bytes -= f.Size
		if e.endedAt > 0 { // otherwise no total has the item
			s.bytes -= f.Size
			s.queueOf(e).bytes -= f.Size
		}
		return true
	})

	if len(inputs) == len(e.files[id]) {
		return
	}

	e.files[id] = inputs
	if len(inputs) == 0 {
		delete(e.files, id)
	}

	e.unfetched = e.unfetched && len(e.tasks) != 1
	needsProtection := len(e.files) > 0 || e.unfetched || e.protectedUntil == forever
	if !needsProtection && e.blocks == nil {
		e.protectedUntil = 0
		delete(s.byID, e.id)
	}

	switch {
	case e.blocks != nil:
		s.cfg.Journal.Write(func(error) {}, record.ForFiles(id, e.files[id]))
	case e.durable:
		s.recordFetched(id, 0)
	}
}

// fetched removes the files that the tasks of an ended run made, because a client has them all. The age of a run that
// waited for this counts from now, so that there is time to repeat its failures.
func (s *retention) fetched(e *retainedItem) {
	if e.unfetched {
		e.unfetched = false
		e.endedAt = max(1, s.cfg.Clock.Now())
		q := s.queueOf(e)
		i := slices.Index(q.items, e)
		q.items = append(slices.Delete(q.items, i, i+1), e)
	}

	for _, id := range slices.SortedFunc(maps.Keys(e.files), tasks.ID.Compare) { // the journal is fastest in this order
		s.removeFiles(e.id, id)
	}

	if e.protectedUntil != forever {
		e.protectedUntil = 0
	}
	s.recordFetched(e.id, e.endedAt)
}

// recordFetched writes to the journal that the files of a task or a run were removed, so that the next start
// does not look for them. For a run, from is the time of Config.Clock from which its age counts.
func (s *retention) recordFetched(id tasks.ID, from time.Duration) {
	s.cfg.Journal.Write(func(error) {}, journal.Record{Kind: record.KindFetched, ID: id, Value: record.Encode(from)})
}

// SetRetain changes Config.Retain, MaxRetained and RetainBytes, and removes at once what
// exceeds them.
func (m *Master) SetRetain(age time.Duration, tasks int, bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.cfg.Retain = age
	m.cfg.MaxRetained = tasks
	m.cfg.RetainBytes = bytes
	m.retention.expire()
}

// removeBlocks removes blocks and the ends of their tasks from the journal.
func (s *retention) removeBlocks(blocks []taskBlock) {
	m := s.m
	if m.closed || len(blocks) == 0 { // the next start removes them
		return
	}

	m.wg.Go(func() {
		for _, b := range blocks {
			gone := []journal.Record{{Kind: record.KindBlock, ID: b.First}}
			for n := range b.Len {
				gone = record.AppendEndRemoval(gone, b.First.Plus(n))
				gone = append(gone, journal.Record{Kind: record.KindFiles, ID: b.First.Plus(n)})
			}

			done := make(chan struct{})
			s.cfg.Journal.Write(func(error) { close(done) }, gone...)
			select {
			case <-done:
			case <-m.ctx.Done(): // the next start removes the rest
				return
			}
		}
	})
}

// maxRecordBytes returns how many bytes the records of ended tasks may have.
func (s *retention) maxRecordBytes() int64 {
	if j, measured := s.cfg.Journal.(measuredJournal); measured {
		return j.MaxRetainedBytes()
	}
	return math.MaxInt64
}
