package master

import (
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
)

// idsOf returns the next n ids of a kind after the id from, in the order of the listing.
func (l *listing) idsOf(s *record.Scanner, k journal.Kind, from tasks.ID, n int) (ids []tasks.ID) {
	walk := s.AllIDs
	if l.newest {
		walk = s.IDsDownFrom
	}

	for id := range walk(k, from) {
		if len(ids) == n || !l.includes(id) {
			break
		}
		ids = append(ids, id)
	}
	return ids
}

// endedIDs returns the ids of ended tasks for a listing.
func endedIDs(s *record.Scanner, l *listing) (ids []tasks.ID) {
	if l.wants(tasks.StateDone) {
		ids = unmarkedIDs(s, l)
	} else {
		ids = l.indexed(s, true, l.from(), l.limit)
	}
	return sortAndLimit(l, ids, func(id tasks.ID) tasks.ID { return id })
}

// indexed returns the next n ids after from in the index of each state that l wants or, with wanted unset, does not want.
func (l *listing) indexed(s *record.Scanner, wanted bool, from tasks.ID, n int) (ids []tasks.ID) {
	for state, k := range record.StateKinds {
		if l.wants(state) == wanted {
			ids = append(ids, l.idsOf(s, k, from, n)...)
		}
	}
	return ids
}

// unmarkedIDs returns the ids of ended tasks, except those in the index of a state that l does not want.
func unmarkedIDs(s *record.Scanner, l *listing) (ids []tasks.ID) {
	for from := l.from(); len(ids) < l.limit; {
		ended := l.idsOf(s, record.KindEnd, from, pageTasks)
		unwanted := l.indexed(s, false, from, pageTasks) // these cover all of ended, because the index has no other tasks in its range
		if s.Err != nil || len(ended) == 0 {
			break
		}

		from = ended[len(ended)-1]
		ids = append(ids, slices.DeleteFunc(ended, func(id tasks.ID) bool { return slices.Contains(unwanted, id) })...)
	}
	return ids
}
