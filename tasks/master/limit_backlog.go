package master

import (
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
)

// backlogLimits counts, for each owner and shared limit, how many open runs use each number for
// that limit. This lets a submission be compared with the open runs without scanning them all.
// Master.mu guards it.
type backlogLimits map[backlogKey][]backlogNumber

type backlogKey struct {
	owner, name string
	per         time.Duration
}

// backlogNumber is one number of a limit, and how many open runs use it.
type backlogNumber struct{ n, runs int }

func (b backlogLimits) addLocked(r *Run)    { b.countLocked(r, 1) }
func (b backlogLimits) removeLocked(r *Run) { b.countLocked(r, -1) }

func (b backlogLimits) countLocked(r *Run, delta int) {
	for _, limit := range r.limitsLocked() {
		key := backlogKey{r.Options.Owner, limit.Name, limit.Per}
		numbers := b[key]

		i := slices.IndexFunc(numbers, func(used backlogNumber) bool { return used.n == limit.N })
		if i < 0 {
			i = len(numbers)
			numbers = append(numbers, backlogNumber{n: limit.N})
		}

		numbers[i].runs += delta
		if numbers[i].runs == 0 {
			numbers = slices.Delete(numbers, i, i+1)
		}

		if len(numbers) == 0 {
			delete(b, key)
		} else {
			b[key] = numbers
		}
	}
}

// BacklogLimit looks for an unfinished job of the same owner that uses one of r's shared limits
// with a different number. It returns that job's limit, or the zero Limit if there is no such job.
func (r *Run) BacklogLimit() tasks.Limit {
	r.m.mu.Lock()
	defer r.m.mu.Unlock()

	own := r.limitsLocked()
	for _, limit := range own {
		for _, used := range r.m.backlog[backlogKey{r.Options.Owner, limit.Name, limit.Per}] {
			if other := (tasks.Limit{Name: limit.Name, N: used.n, Per: limit.Per}); !slices.Contains(own, other) {
				return other
			}
		}
	}
	return tasks.Limit{}
}
