package workdir

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

// cacheTurns lets one attempt at a time use each cache directory, in the order of arrival. An attempt
// gets all of its directories or none, so two never wait for each other. The zero value is ready to use.
type cacheTurns struct {
	mu    sync.Mutex
	queue []*cacheTurn // the attempts that use directories or wait for them, the earliest first
}

// attemptKey identifies an attempt.
type attemptKey struct {
	task tasks.ID
	n    uint32
}

type cacheTurn struct {
	attempt attemptKey
	keys    []string
	ended   chan struct{}

	isTaken bool // guarded by cacheTurns.mu
}

// take waits for the attempt's turn with the directories that have keys, which are in the order of
// Project.CacheDirs. If it postpones the attempt instead, end is nil, and the attempt keeps its place.
func (c *cacheTurns) take(ctx context.Context, a *execution.Attempt, keys []string) (end func(), _ error) {
	own := c.enqueue(a, keys)
	end = func() { c.end(own) }

	for {
		// An attempt that waits in its slot must not wait for a postponed one, which may need that slot.
		busy, other := c.tryToTake(own, a.Postpone == nil)
		if other == nil {
			return end, nil
		}

		wait := &execution.Postponement{
			Step:  fmt.Sprintf("is waiting for job %s, which is using %.200q", other.attempt.task.Short(), a.Task.Project.CacheDirs[busy]),
			Ready: other.ended,
			End:   end,
		}
		if isPostponed, err := postponeOrWait(ctx, a, wait); isPostponed || err != nil {
			return nil, err
		}
	}
}

// enqueue returns the attempt's place in the queue, which it may already have.
func (c *cacheTurns) enqueue(a *execution.Attempt, keys []string) *cacheTurn {
	c.mu.Lock()
	defer c.mu.Unlock()

	attempt := attemptKey{a.ID, a.N}
	if i := slices.IndexFunc(c.queue, func(t *cacheTurn) bool { return t.attempt == attempt }); i >= 0 {
		return c.queue[i]
	}

	own := &cacheTurn{attempt: attempt, keys: keys, ended: make(chan struct{})}
	c.queue = append(c.queue, own)
	return own
}

// tryToTake gives own its turn, or else returns the index of a key for which another comes first.
func (c *cacheTurns) tryToTake(own *cacheTurn, mayOvertake bool) (busy int, other *cacheTurn) {
	c.mu.Lock()
	defer c.mu.Unlock()

	place := slices.Index(c.queue, own)
	for i, other := range c.queue {
		comesFirst := i != place && other.isTaken || i < place && !mayOvertake
		if busy := slices.IndexFunc(own.keys, func(key string) bool { return slices.Contains(other.keys, key) }); comesFirst && busy >= 0 {
			return busy, other
		}
	}

	own.isTaken = true
	return 0, nil
}

// end removes own from the queue, unless that has already happened.
func (c *cacheTurns) end(own *cacheTurn) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if i := slices.Index(c.queue, own); i >= 0 {
		c.queue = slices.Delete(c.queue, i, i+1)
		close(own.ended)
	}
}
