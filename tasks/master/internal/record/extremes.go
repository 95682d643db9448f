package record

import (
	"slices"

	"github.com/scagent/scagent/tasks"
)

// SlowestKept is how many of the slowest tasks Extremes has.
const SlowestKept = 5

// Extremes has the tasks of a batch that a sample would miss. The successes stand apart, because a retry replaces the others.
type Extremes struct{ Successes, Others Rankings }

// Rankings has the tasks with the longest run times, and that with the most memory.
type Rankings struct{ Slowest, Largest []Ranked }

// Ranked is a task with its nanoseconds or bytes.
type Ranked struct {
	Task   tasks.ID
	Amount int64
}

// Add reports whether a result has changed x.
func (x *Extremes) Add(r *tasks.Result) (changed bool) {
	took, hasRun := r.RunTime()
	if !hasRun {
		return false
	}

	among := &x.Others
	if r.State == tasks.StateDone {
		among = &x.Successes
	}

	isSlow := rank(&among.Slowest, Ranked{r.ID, int64(took)}, SlowestKept)
	isLarge := rank(&among.Largest, Ranked{r.ID, r.PeakMemoryBytes()}, 1)
	return isSlow || isLarge
}

// rank reports whether a task has got one of the places of a descending list.
func rank(list *[]Ranked, t Ranked, places int) bool {
	place := len(*list)
	for place > 0 && (*list)[place-1].Amount < t.Amount {
		place--
	}
	if place >= places || t.Amount == 0 {
		return false
	}

	longer := slices.Insert(*list, place, t)
	*list = longer[:min(len(longer), places)]
	return true
}

// All returns the entries of all rankings. A task may be in two.
func (x *Extremes) All() []Ranked {
	return slices.Concat(x.Successes.Slowest, x.Successes.Largest, x.Others.Slowest, x.Others.Largest)
}
