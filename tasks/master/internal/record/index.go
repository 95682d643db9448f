package record

import (
	"errors"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/journal"
)

// The journal has an index of the tasks that ended without success. For each of them it has an empty
// record, whose kind says the final state. With this index, the failed tasks are found among a
// million successful ones.

// StateKinds maps each unsuccessful final state to the record kind that indexes it.
var StateKinds = map[tasks.State]journal.Kind{tasks.StateFailed: KindFailed, tasks.StateCancelled: KindCancelled, tasks.StateLost: KindLost}

// ForEnd returns the journal records to write when a task ends. A record without a value is a
// deletion. Pass resumes as true if the task may have an attempt or cancellation record, which is
// then deleted.
func ForEnd(r *tasks.Result, end []byte, resumes bool) []journal.Record {
	rs := []journal.Record{{Kind: KindEnd, ID: r.ID, Value: end}}
	if resumes {
		rs = append(rs, journal.Record{Kind: KindAttempt, ID: r.ID}, journal.Record{Kind: KindCancel, ID: r.ID})
	}
	if k, ok := StateKinds[r.State]; ok {
		rs = append(rs, journal.Record{Kind: k, ID: r.ID, Value: []byte{}})
	}
	return rs
}

// AppendEndRemoval appends the records that delete a task's result, its index entry, and the output
// of its past attempts.
func AppendEndRemoval(rs []journal.Record, id tasks.ID) []journal.Record {
	for _, k := range []journal.Kind{KindEnd, KindFailed, KindCancelled, KindLost, KindPastOutputs} {
		rs = append(rs, journal.Record{Kind: k, ID: id})
	}
	return rs
}

// IndexEnds builds the index of unsuccessful tasks if the journal was written by a version that had
// no index.
func IndexEnds(j Journal) error {
	if _, err := j.Get(KindIndexed, tasks.ID{}); !errors.Is(err, journal.ErrNone) {
		return err
	}

	var index []journal.Record
	s := Scanner{Reader: j}
	for id, b := range s.Records(KindEnd, tasks.ID{}) {
		r, _, err := DecodeEnd(id, b) // a journal without an index has no blocks
		if err == nil && r.State != tasks.StateDone {
			index = append(index, journal.Record{Kind: StateKinds[r.State], ID: id, Value: []byte{}})
		}
	}
	if s.Err != nil {
		return s.Err
	}

	index = append(index, journal.Record{Kind: KindIndexed, Value: []byte{}})
	for part := range slices.Chunk(index, 1000) {
		j.Write(func(error) {}, part...) // after an error, the next start builds it again
	}
	return nil
}

// Journal is the part of a journal that IndexEnds needs.
type Journal interface {
	journal.Reader
	Write(done func(error), rs ...journal.Record)
}
