package archive

import (
	"slices"

	"github.com/scagent/scagent/tasks"
)

// Query selects the tasks to list. The cost of a query depends mainly on the number of tasks that it
// returns. But successful tasks, owners and labels have no index in the journal, so a query that
// selects by them may also scan tasks that it omits.
type Query struct {
	Owner  OwnerFilter
	Label  Label
	States []tasks.State // empty selects all states
	Limit  int

	After  tasks.ID
	Newest bool     // start with the last task
	Before tasks.ID // with Newest, select only earlier tasks; zero means no bound
}

// skipTo advances the query so that its next page starts after id.
func (q *Query) skipTo(id tasks.ID) {
	if q.Newest {
		q.Before = id
	} else {
		q.After = id
	}
}

// Wants reports whether the query selects tasks in a state.
func (q *Query) Wants(s tasks.State) bool {
	return len(q.States) == 0 || slices.Contains(q.States, s)
}

// Includes reports whether id is in the range of the query.
func (q *Query) Includes(id tasks.ID) bool {
	return id.Compare(q.After) > 0 && (q.Before.IsZero() || id.Compare(q.Before) < 0)
}

// From returns the id after which the query starts.
func (q *Query) From() tasks.ID {
	if q.Newest {
		return q.Before
	}
	return q.After
}

// SortAndLimit sorts items in the direction of the query, and returns the first ones. Of items with the same id, it
// keeps the first.
func SortAndLimit[T any](q *Query, list []T, id func(T) tasks.ID) []T {
	slices.SortStableFunc(list, func(a, b T) int {
		if q.Newest {
			a, b = b, a
		}
		return id(a).Compare(id(b))
	})

	list = slices.CompactFunc(list, func(a, b T) bool { return id(a) == id(b) })
	return list[:min(len(list), q.Limit)]
}
