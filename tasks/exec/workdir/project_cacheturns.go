package workdir

import (
	"context"
	"fmt"
	"sync"

	"github.com/scagent/scagent/tasks"
)

// cacheTurns lets one attempt at a time use each cache directory. An attempt gets all of its
// directories or none, so two never wait for each other. The zero value is ready to use.
type cacheTurns struct {
	mu    sync.Mutex
	byKey map[string]*cacheTurn
}

type cacheTurn struct {
	job   tasks.ID
	ended chan struct{}
}

// take waits for the attempt's turn with the directories that have keys, which are in the order of
// Project.CacheDirs. If it postpones the attempt instead, end is nil.
func (c *cacheTurns) take(ctx context.Context, a *tasks.Attempt, keys []string) (end func(), _ error) {
	own := &cacheTurn{job: a.Run, ended: make(chan struct{})}
	for {
		busy, other := c.tryToTake(keys, own)
		if other == nil {
			return func() { c.end(keys, own) }, nil
		}

		wait := &tasks.Postponement{
			Step:  fmt.Sprintf("is waiting for job %s, which is using %.200q", other.job.Short(), a.Task.Project.CacheDirs[busy]),
			Ready: other.ended,
			End:   func() {},
		}
		if a.Postpone != nil {
			a.Postpone(wait)
			return nil, nil
		}
		if err := awaitInSlot(ctx, a, wait); err != nil {
			return nil, err
		}
	}
}

// awaitCacheDirs waits until no other attempt uses the cache directories of a, or postpones a.
func (c *Config) awaitCacheDirs(ctx context.Context, a *tasks.Attempt) (isPostponed bool, _ error) {
	if c.HomeCaches == nil {
		return false, nil
	}

	end, err := c.HomeCaches.turns.take(ctx, a, c.keysOfCacheDirs(a))
	if end != nil {
		end()
	}
	return end == nil && err == nil, err
}

// tryToTake gives all keys to own, or else returns the index of one that is in use, with its turn.
func (c *cacheTurns) tryToTake(keys []string, own *cacheTurn) (busy int, other *cacheTurn) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for i, key := range keys {
		if other := c.byKey[key]; other != nil {
			return i, other
		}
	}

	if c.byKey == nil {
		c.byKey = map[string]*cacheTurn{}
	}
	for _, key := range keys {
		c.byKey[key] = own
	}
	return 0, nil
}

func (c *cacheTurns) end(keys []string, own *cacheTurn) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for _, key := range keys {
		delete(c.byKey, key)
	}
	close(own.ended)
}
