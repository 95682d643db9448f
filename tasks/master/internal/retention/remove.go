package retention

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/store/journal"
)

// Expire removes items that are too old, and others while they are too many or too large: the oldest without failures first,
// unless those with failures take more than half of the room. The newest item stays.
func (s *Store) Expire() {
	defer s.trimDelivered()
	defer s.trimReusable()

	now := s.cfg.Clock.Now()
	tooOld := func(e *Item) bool { return now-e.EndedAt > s.limits.Age }
	for _, q := range []*queue{&s.good, &s.failed} {
		for removed := true; removed; {
			removed = s.removeOldest(q, now, tooOld)
		}
	}

	notNewest := func(e *Item) bool { return e != s.newest }
	limit := Size{Tasks: s.limits.Tasks, Bytes: s.limits.Bytes, recordBytes: s.maxRecordBytes()}
	half := Size{Tasks: limit.Tasks / 2, Bytes: limit.Bytes / 2, recordBytes: limit.recordBytes / 2}
	for s.size.exceeds(limit) {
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
func (s *Store) removeOldest(q *queue, now time.Duration, mayGo func(*Item) bool) bool {
	i := slices.IndexFunc(q.items, func(e *Item) bool { return s.mayRemove(e, now) && !s.awaitsOwner(e, now) })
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

// remove deletes an item from memory and disk. The caller takes it out of its queue.
func (s *Store) remove(e *Item) {
	s.cfg.Owner.Removing(e)
	s.ForgetRecipe(e.ID)
	s.DisposeAgain(e.ID, Removed)
	s.queueOf(e).add(e, -1)
	s.size.add(e, -1)
	delete(s.byID, e.ID)
	if s.newest == e {
		s.newest = nil
	}

	e.EachFile(s.cfg.Contents.Discard)
	if !e.Durable {
		return
	}

	if s.cfg.History.On() {
		s.cfg.History.Add(history.Event{Name: history.Forgotten, Tasks: e.forgotten()})
	}

	gone := []journal.Record{
		{Kind: record.KindRun, ID: e.ID},
		{Kind: record.KindTotals, ID: e.ID},
		{Kind: record.KindFetched, ID: e.ID},
		{Kind: record.KindChange, ID: e.ID},
		{Kind: record.KindSetupLogs, ID: e.ID},
		{Kind: record.KindExtremes, ID: e.ID},
	}
	for _, id := range e.Tasks {
		gone = record.AppendEndRemoval(gone, id)
		if e.HadFiles {
			gone = append(gone, journal.Record{Kind: record.KindFetched, ID: id})
		}
	}
	s.cfg.Journal.Write(func(error) {}, gone...) // after an error the next start finds and removes them
	s.RemoveBlocks(e.Blocks)
}

// RemoveBlocks removes blocks and the ends of their tasks from the journal.
func (s *Store) RemoveBlocks(blocks []Block) {
	if len(blocks) == 0 {
		return
	}

	s.cfg.Owner.Go(func(ctx context.Context) {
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
			case <-ctx.Done(): // the next start removes the rest
				return
			}
		}
	})
}

// maxRecordBytes returns how many bytes the records of ended tasks may have.
func (s *Store) maxRecordBytes() int64 {
	if j, measured := s.cfg.Journal.(interface{ MaxRetainedBytes() int64 }); measured {
		return j.MaxRetainedBytes()
	}
	return math.MaxInt64
}
