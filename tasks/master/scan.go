package master

import (
	"errors"
	"iter"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/journal"
)

// scanner reads a journal with iterators. An iterator ends at an error, and err keeps the first one.
type scanner struct {
	journal.Reader
	err error
}

// records yields the records of a kind after an id, in ascending order.
func (s *scanner) records(k journal.Kind, after tasks.ID) iter.Seq2[tasks.ID, []byte] {
	return func(yield func(tasks.ID, []byte) bool) {
		s.note(s.Scan(k, after, func(id tasks.ID, b []byte) error { return stopUnless(yield(id, b)) }))
	}
}

// ids is records without the values.
func (s *scanner) ids(k journal.Kind, after tasks.ID) iter.Seq[tasks.ID] {
	return func(yield func(tasks.ID) bool) {
		s.note(s.IDs(k, after, func(id tasks.ID) error { return stopUnless(yield(id)) }))
	}
}

// idsBefore yields the ids of a kind before an id (zero: all), in descending order.
func (s *scanner) idsBefore(k journal.Kind, before tasks.ID) iter.Seq[tasks.ID] {
	return func(yield func(tasks.ID) bool) {
		s.note(s.IDsBefore(k, before, func(id tasks.ID) error { return stopUnless(yield(id)) }))
	}
}

// note keeps err if it is the first error.
func (s *scanner) note(err error) {
	if s.err == nil && !errors.Is(err, errStop) {
		s.err = err
	}
}

// errStop ends a walk of the journal early.
var errStop = errors.New("enough")

func stopUnless(more bool) error {
	if more {
		return nil
	}
	return errStop
}

// readRecord reads and decodes one record. The error is journal.ErrNone if there is none.
func readRecord[T any](j journal.Reader, k journal.Kind, id tasks.ID) (*T, error) {
	b, err := j.Get(k, id)
	if err != nil {
		return nil, err
	}
	rec := new(T)
	return rec, decodeRecord(b, rec)
}
