package archive

import (
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
)

// idsOf returns the ids of up to n records of kind k that follow from, in the listing's order.
func (l *listing) idsOf(s *record.Scanner, k journal.Kind, from tasks.ID, n int) (ids []tasks.ID) {
	walk := s.AllIDs
	if l.Newest {
		walk = s.IDsDownFrom
	}

	for id := range walk(k, from) {
		if len(ids) == n || !l.Includes(id) {
			break
		}
		ids = append(ids, id)
	}
	return ids
}

// endedIDs returns the ids of ended tasks for a listing.
func endedIDs(s *record.Scanner, l *listing) (ids []tasks.ID) {
	if l.Wants(tasks.StateDone) {
		ids = unmarkedIDs(s, l)
	} else {
		ids = l.indexed(s, true, l.From(), l.Limit)
	}
	return SortAndLimit(&l.Query, ids, func(id tasks.ID) tasks.ID { return id })
}

// indexed reads up to n ids after from out of each of the journal's per-state indexes. If wanted is
// true, it reads the indexes of the states that l selects. Otherwise it reads the remaining
// indexes.
func (l *listing) indexed(s *record.Scanner, wanted bool, from tasks.ID, n int) (ids []tasks.ID) {
	for state, k := range record.StateKinds {
		if l.Wants(state) == wanted {
			ids = append(ids, l.idsOf(s, k, from, n)...)
		}
	}
	return ids
}

// unmarkedIDs returns the ids of ended tasks for a listing that includes successful tasks. Those
// have no index, so it scans all results and drops the tasks that are indexed under an unwanted
// state.
func unmarkedIDs(s *record.Scanner, l *listing) (ids []tasks.ID) {
	for from := l.From(); len(ids) < l.Limit; {
		ended := l.idsOf(s, record.KindEnd, from, PageTasks)
		unwanted := l.indexed(s, false, from, PageTasks) // one page of each index covers all of ended, because only ended tasks are indexed
		if s.Err != nil || len(ended) == 0 {
			break
		}

		from = ended[len(ended)-1]
		ids = append(ids, slices.DeleteFunc(ended, func(id tasks.ID) bool { return slices.Contains(unwanted, id) })...)
	}
	return ids
}

// endedIDsOfOwner returns the ids of the ended tasks that belong to the listing's owner. The
// journal has no index of owners, so this reads one task from each block, and every task that isn't
// in a block.
func (l *listing) endedIDsOfOwner(s *record.Scanner) (ids []tasks.ID) {
	if l.Owner == AnyOwner {
		return endedIDs(s, l)
	}

	var block record.Span // the block of the last task read
	selected := false     // whether that task belongs to the owner

	page := *l
	page.Limit = PageTasks
	for len(ids) < l.Limit {
		some := endedIDs(s, &page)
		if len(some) == 0 {
			break
		}

		for _, id := range some {
			if block.Compare(id) != 0 {
				r, _, err := l.ar.Task(id)
				selected = err == nil && l.ar.Selects(l.Owner, r.Run, r.Owner)
				block = l.ar.cachedSpan(id)
			}
			if selected {
				ids = append(ids, id)
			}
		}

		page.skipTo(some[len(some)-1])
	}
	return ids[:min(len(ids), l.Limit)]
}
