package retention

import (
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
)

// Evict removes the oldest items until it has freed n bytes, and returns their ids and how many bytes it freed. It
// leaves the items that free nothing, see freedBy.
func (s *Store) Evict(n int64, minValueBytes int) (ids []tasks.ID, freed int64) {
	now := s.cfg.Clock.Now()
	for _, q := range []*queue{&s.good, &s.failed} {
		var evicted []*Item
		q.items = slices.DeleteFunc(q.items, func(e *Item) bool {
			if freed >= n || !s.mayRemove(e, now) {
				return false
			}

			gain := s.freedBy(e, minValueBytes)
			if gain == 0 {
				return false
			}
			freed += gain
			ids = append(ids, e.ID)
			evicted = append(evicted, e)
			return true
		})

		for _, e := range evicted {
			s.removeJob(e)
		}
	}
	return ids, freed
}

// RemovableBytes returns how many bytes the removal of all unprotected items frees, see freedBy.
func (s *Store) RemovableBytes(minValueBytes int) (n int64) {
	now := s.cfg.Clock.Now()
	for _, q := range []*queue{&s.good, &s.failed} {
		for _, e := range q.items {
			if s.mayRemove(e, now) {
				n += s.freedBy(e, minValueBytes)
			}
		}
	}
	return n
}

// freedBy estimates how many bytes removeJob frees. The records of a run count only if those of its average task are
// longer than minValueBytes.
func (s *Store) freedBy(e *Item, minValueBytes int) (n int64) {
	runs := []*Item{e}
	if j := s.retried[e.ID]; j != nil {
		runs = j.ended
	}

	for _, run := range runs {
		n += run.Bytes
		count := int64(len(run.Tasks) + len(run.Blocks)*record.BlockTasks)
		if run.recordBytes <= count*int64(minValueBytes) {
			n -= run.recordBytes
		}
	}
	return n
}

// isSpare reports whether the outputs of an item may give way. They stay while its job is retried.
func (s *Store) isSpare(e *Item) bool {
	j := s.retried[e.ID]
	isRetrying := j != nil && len(j.ended) < len(j.runs)
	return e.Spare && !isRetrying
}

// DropSpare removes fetched files, the oldest first, if that helps to free n bytes. It returns their items and their size.
func (s *Store) DropSpare(n int64, minValueBytes int) (ids []tasks.ID, bytes int64) {
	var spare []*Item
	for _, e := range s.Ended() {
		if bytes < n && s.isSpare(e) {
			spare = append(spare, e)
			bytes += e.OutputBytes()
		}
	}
	if bytes == 0 || bytes+s.RemovableBytes(minValueBytes) < n {
		return nil, 0
	}

	for _, e := range spare {
		e.Spare = false
		s.Fetched(e, Removed)
		ids = append(ids, e.ID)
	}
	return ids, bytes
}
