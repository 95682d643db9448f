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

// selectedEndedIDs returns the ids of the ended tasks that have the listing's owner and label.
func (l *listing) selectedEndedIDs(s *record.Scanner) (ids []tasks.ID) {
	if l.Owner == AnyOwner && l.Label == (Label{}) {
		return endedIDs(s, l)
	}

	page := *l
	page.Limit = PageTasks
	for len(ids) < l.Limit {
		some := endedIDs(s, &page)
		if len(some) == 0 {
			break
		}

		for _, id := range some {
			if l.selects(id) {
				ids = append(ids, id)
			}
		}

		page.skipTo(some[len(some)-1])
	}
	return ids[:min(len(ids), l.Limit)]
}

// selects reports whether an ended task has the listing's owner and label. The journal has no index
// of either, so it may have to read the task.
func (l *listing) selects(id tasks.ID) bool {
	if l.rejected.Compare(id) == 0 {
		return false
	}
	if l.accepted.Compare(id) == 0 && l.Label.Function == "" { // the tasks of a batch may call different functions
		return true
	}
	if label, isKnown := l.ar.memory.QuickLabel(id); isKnown && !l.Label.Matches(label) {
		return false
	}

	r, _, err := l.ar.Task(id)
	if err != nil {
		return false
	}

	hasKey := Label{Key: l.Label.Key}.Matches(LabelOf(r))
	if !hasKey || !l.ar.Selects(l.Owner, r.Run, r.Owner) {
		l.rejected = l.ar.cachedSpan(id)
		return false
	}
	l.accepted = l.ar.cachedSpan(id)
	return l.Label.Matches(LabelOf(r))
}
