package master

import (
	"errors"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/journal"
)

// The journal has an index of the tasks that ended without success. For each of them it has an empty
// record, whose kind says the final state. With this index, the failed tasks are found among a
// million successful ones.

// stateKinds has the kinds of the index by state.
var stateKinds = map[tasks.State]journal.Kind{tasks.StateFailed: kindFailed, tasks.StateCancelled: kindCancelled, tasks.StateLost: kindLost}

// endRecords returns the records that the journal gets when a task ends. Those without a value remove a record. resumes is
// that of the task.
func endRecords(r *tasks.Result, end []byte, resumes bool) []journal.Record {
	rs := []journal.Record{{Kind: kindEnd, ID: r.ID, Value: end}}
	if resumes {
		rs = append(rs, journal.Record{Kind: kindAttempt, ID: r.ID}, journal.Record{Kind: kindCancel, ID: r.ID})
	}
	if k, ok := stateKinds[r.State]; ok {
		rs = append(rs, journal.Record{Kind: k, ID: r.ID, Value: []byte{}})
	}
	return rs
}

// appendEndRemoval appends the records that remove the end of a task, and its entry in the index.
func appendEndRemoval(rs []journal.Record, id tasks.ID) []journal.Record {
	for _, k := range []journal.Kind{kindEnd, kindFailed, kindCancelled, kindLost} {
		rs = append(rs, journal.Record{Kind: k, ID: id})
	}
	return rs
}

// indexEnds builds the index in a journal from a version without one.
func indexEnds(j Journal) error {
	if _, err := j.Get(kindIndexed, tasks.ID{}); !errors.Is(err, journal.ErrNone) {
		return err
	}
	var index []journal.Record
	s := scanner{Reader: j}
	for id, b := range s.records(kindEnd, tasks.ID{}) {
		r, _, err := decodeEnd(id, b) // a journal without an index has no blocks
		if err == nil && r.State != tasks.StateDone {
			index = append(index, journal.Record{Kind: stateKinds[r.State], ID: id, Value: []byte{}})
		}
	}
	if s.err != nil {
		return s.err
	}
	index = append(index, journal.Record{Kind: kindIndexed, Value: []byte{}})
	for part := range slices.Chunk(index, 1000) {
		j.Write(func(error) {}, part...) // after an error, the next start builds it again
	}
	return nil
}

// idsOf returns the next n ids of a kind after the id from, in the order of the listing.
func (l *listing) idsOf(s *scanner, k journal.Kind, from tasks.ID, n int) (ids []tasks.ID) {
	walk := s.ids
	if l.newest {
		walk = s.idsBefore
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
func endedIDs(s *scanner, l *listing) (ids []tasks.ID) {
	if l.wants(tasks.StateDone) {
		ids = unmarkedIDs(s, l)
	} else {
		ids = l.indexed(s, true, l.from(), l.limit)
	}
	return sortAndLimit(l, ids, func(id tasks.ID) tasks.ID { return id })
}

// indexed returns the next n ids after from in the index of each state that l wants or, with wanted unset, does not want.
func (l *listing) indexed(s *scanner, wanted bool, from tasks.ID, n int) (ids []tasks.ID) {
	for state, k := range stateKinds {
		if l.wants(state) == wanted {
			ids = append(ids, l.idsOf(s, k, from, n)...)
		}
	}
	return ids
}

// unmarkedIDs returns the ids of ended tasks, except those in the index of a state that l does not want.
func unmarkedIDs(s *scanner, l *listing) (ids []tasks.ID) {
	for from := l.from(); len(ids) < l.limit; {
		ended := l.idsOf(s, kindEnd, from, pageTasks)
		unwanted := l.indexed(s, false, from, pageTasks) // these cover all of ended, because the index has no other tasks in its range
		if s.err != nil || len(ended) == 0 {
			break
		}
		from = ended[len(ended)-1]
		ids = append(ids, slices.DeleteFunc(ended, func(id tasks.ID) bool { return slices.Contains(unwanted, id) })...)
	}
	return ids
}
