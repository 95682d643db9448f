package record

import (
	"errors"
	"iter"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/store/journal"
)

// Scanner reads a journal with iterators. An iterator ends at an error, and Err keeps the first one.
type Scanner struct {
	journal.Reader
	Err error
}

// Records yields the records of a kind after an id, in ascending order.
func (s *Scanner) Records(k journal.Kind, after tasks.ID) iter.Seq2[tasks.ID, []byte] {
	return func(yield func(tasks.ID, []byte) bool) {
		s.Note(s.Scan(k, after, func(id tasks.ID, b []byte) error { return stopUnless(yield(id, b)) }))
	}
}

// AllIDs yields the ids of the records of kind k that follow after, in ascending order.
func (s *Scanner) AllIDs(k journal.Kind, after tasks.ID) iter.Seq[tasks.ID] {
	return func(yield func(tasks.ID) bool) {
		s.Note(s.IDs(k, after, func(id tasks.ID) error { return stopUnless(yield(id)) }))
	}
}

// IDsDownFrom yields the ids of the records of kind k that precede before, in descending order. If
// before is zero, it starts at the last record.
func (s *Scanner) IDsDownFrom(k journal.Kind, before tasks.ID) iter.Seq[tasks.ID] {
	return func(yield func(tasks.ID) bool) {
		s.Note(s.IDsBefore(k, before, func(id tasks.ID) error { return stopUnless(yield(id)) }))
	}
}

// Note keeps err if it is the first error.
func (s *Scanner) Note(err error) {
	if s.Err == nil && !errors.Is(err, errStop) {
		s.Err = err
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

// Read reads and decodes one record. The error is journal.ErrNone if there is none.
func Read[T any](j journal.Reader, k journal.Kind, id tasks.ID) (*T, error) {
	b, err := j.Get(k, id)
	if err != nil {
		return nil, err
	}
	rec := new(T)
	return rec, Decode(b, rec)
}

// Marked yields the ids in spans for which the journal has a record of the given kind. spans must
// be sorted and not empty.
func (s *Scanner) Marked(kind journal.Kind, spans []Span) iter.Seq[tasks.ID] {
	return func(yield func(tasks.ID) bool) {
		for id := range s.AllIDs(kind, taskid.Plus(spans[0].First, -1)) {
			for len(spans) > 0 && spans[0].Compare(id) < 0 {
				spans = spans[1:]
			}
			if len(spans) == 0 || spans[0].Compare(id) == 0 && !yield(id) {
				return
			}
		}
	}
}

// Ended returns which tasks of a span have ended.
func Ended(j journal.Reader, span Span) (map[tasks.ID]bool, error) {
	ended := map[tasks.ID]bool{}
	s := Scanner{Reader: j}
	for id := range s.Marked(KindEnd, []Span{span}) {
		ended[id] = true
	}
	return ended, s.Err
}
