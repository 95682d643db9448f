package process

import (
	"context"
	"strings"
	"time"
)

// Usage is what the processes of a task use at the moment.
type Usage struct {
	CPUs        float64       // average number of processors in use during usageInterval
	CPUTime     time.Duration // since they started, with the child processes that they have waited for
	MemoryBytes int64         // resident memory; a page that several of them share counts several times
}

// usageInterval is the time between the two readings of Measure. The kernel counts in steps of 10 ms.
const usageInterval = 250 * time.Millisecond

// Usages is the result of Measure: the Usage of each running program, keyed by its marks.
type Usages map[string]Usage

// Of returns the usage of the programs with the given Spec.Marks. It reports false if none of them was measured.
func (us Usages) Of(marks []string) (Usage, bool) {
	u, ok := us[keyOfMarks(marks)]
	return u, ok
}

func keyOfMarks(marks []string) string { return strings.Join(marks, "\x00") }

// Measure returns the current usage of every program that Run is running in this process and that
// has marks. It takes a quarter of a second, unless there is no such program or ctx ends. It works
// only on Linux, and returns nil elsewhere.
func Measure(ctx context.Context) Usages {
	before := readUsages()
	if len(before) == 0 {
		return nil
	}

	start := time.Now()
	select {
	case <-time.After(usageInterval):
	case <-ctx.Done():
		return nil
	}

	after := readUsages()
	elapsed := time.Since(start)
	for key, u := range after {
		used := max(0, u.CPUTime-before[key].CPUTime) // the time of an orphan is lost when it ends
		u.CPUs = float64(used) / float64(elapsed)
		after[key] = u
	}
	return after
}
