package retention

import (
	"maps"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
)

// RemoveFiles removes the files that one task of an item made. It does nothing if there are none.
func (s *Store) RemoveFiles(item, id tasks.ID) {
	e := s.byID[item]
	if e == nil {
		return
	}

	inputs := slices.DeleteFunc(e.Files[id], func(f record.File) bool {
		if f.Input {
			return false
		}

		s.cfg.Contents.Discard(f.Content())
		e.Bytes -= f.Size
		if e.EndedAt > 0 { // otherwise no total has the item
			s.size.Bytes -= f.Size
			s.queueOf(e).Bytes -= f.Size
		}
		return true
	})

	if len(inputs) == len(e.Files[id]) {
		return
	}

	e.Files[id] = inputs
	if len(inputs) == 0 {
		delete(e.Files, id)
	}

	e.Unfetched = e.Unfetched && len(e.Tasks) != 1
	needsProtection := len(e.Files) > 0 || e.Unfetched || e.protectedUntil == forever
	if !needsProtection && e.Blocks == nil {
		e.protectedUntil = 0
		delete(s.byID, e.ID)
	}

	switch {
	case e.Blocks != nil:
		s.cfg.Journal.Write(func(error) {}, record.ForFiles(id, e.Files[id]))
	case e.Durable:
		s.RecordFetched(id, 0)
	}
}

// Fetched removes the files that the tasks of an ended run made, because a client has them all. The age of a run that
// waited for this counts from now, so that there is time to repeat its failures.
func (s *Store) Fetched(e *Item) {
	if e.Unfetched {
		e.Unfetched = false
		e.EndedAt = max(1, s.cfg.Clock.Now())
		q := s.queueOf(e)
		i := slices.Index(q.items, e)
		q.items = append(slices.Delete(q.items, i, i+1), e)
	}

	for _, id := range slices.SortedFunc(maps.Keys(e.Files), tasks.ID.Compare) { // the journal is fastest in this order
		s.RemoveFiles(e.ID, id)
	}

	if e.protectedUntil != forever {
		e.protectedUntil = 0
	}
	s.RecordFetched(e.ID, e.EndedAt)
}

// RecordFetched writes to the journal that the files of a task or a run were removed, so that the next start
// does not look for them. For a run, from is the time of Config.Clock from which its age counts.
func (s *Store) RecordFetched(id tasks.ID, from time.Duration) {
	s.cfg.Journal.Write(func(error) {}, journal.Record{Kind: record.KindFetched, ID: id, Value: record.Encode(from)})
}
