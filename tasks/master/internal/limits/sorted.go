package limits

import (
	"cmp"
	"slices"

	"github.com/scagent/scagent/tasks"
)

// Rank orders waiting tasks: the highest priority first, and then the oldest.
type Rank struct {
	Priority int
	ID       tasks.ID
}

func (r Rank) compare(o Rank) int {
	return cmp.Or(cmp.Compare(o.Priority, r.Priority), r.ID.Compare(o.ID))
}

func (r Rank) isBefore(o Rank) bool { return r.compare(o) < 0 }

// sorted is a list of values ordered by their ranks, which must be distinct. Most values are added
// at the end and removed from the front, which doesn't move the other values.
type sorted[T any] []ranked[T]

type ranked[T any] struct {
	rank  Rank
	value T
}

func (s sorted[T]) search(r Rank) (int, bool) {
	return slices.BinarySearchFunc(s, r, func(e ranked[T], r Rank) int { return e.rank.compare(r) })
}

func (s *sorted[T]) insert(r Rank, value T) {
	i, _ := s.search(r)
	*s = slices.Insert(*s, i, ranked[T]{r, value})
}

func (s *sorted[T]) remove(r Rank) {
	i, found := s.search(r)
	switch {
	case !found:
	case i == 0:
		(*s)[0] = ranked[T]{}
		*s = (*s)[1:]
	default:
		*s = slices.Delete(*s, i, i+1)
	}
}
