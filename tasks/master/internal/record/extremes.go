package record

import (
	"slices"

	"github.com/scagent/scagent/tasks"
)

// SlowestKept is how many tasks Rankings.Slowest lists.
const SlowestKept = 5

// Extremes records a batch's slowest and largest tasks, which a random sample would miss.
// Successful tasks are ranked separately, because a retry replaces the others.
type Extremes struct{ Successes, Others Rankings }

// Rankings lists the tasks with the longest run times, and the task that used the most memory.
type Rankings struct{ Slowest, Largest []Ranked }

// Ranked is an entry in a ranking. Amount is a run time in nanoseconds or a peak memory use in
// bytes.
type Ranked struct {
	Task   tasks.ID
	Amount int64
}

// Add enters r into the rankings, and reports whether they changed.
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

// rank inserts t into a list that is sorted in descending order and limited to places entries. It
// reports whether t made it onto the list.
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
