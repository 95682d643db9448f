package agent

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
)

// An agent that has just started doesn't know yet whether its pool has keepers. If it stored a job
// with a key, a limit or a schedule locally, each new replica of a service would have its own.
// These jobs therefore wait until the agent has first searched for its pool.

const (
	// quickSearch is how long after its start an agent waits for an answer by multicast, from peers that it
	// remembers, or from further seeds. A pool of any size answers a newcomer's announcement within that time.
	quickSearch = time.Second
	// seedPatience is how long after its start an agent waits for the first answer of a seed.
	seedPatience = 10 * time.Second

	// deadlineMargin is the time that is left for storing the job if the caller has a deadline.
	deadlineMargin = 500 * time.Millisecond
	searchPoll     = 10 * time.Millisecond
)

// poolSearch delays jobs until an agent knows its pool.
type poolSearch struct {
	a      *Agent
	ended  atomic.Bool
	warned sync.Once
}

// await waits until the agent knows whether its pool has keepers. It gives up with a warning after
// seedPatience, or shortly before a non-zero deadline. It implements jobs.Owners.AwaitSearch.
func (s *poolSearch) await(ctx context.Context, deadline time.Time) {
	if s.ended.Load() {
		return
	}

	patience := patienceBefore(deadline, seedPatience-s.a.pool.Search().Elapsed)
	if wake.Until(ctx, searchPoll, patience, s.hasEnded) {
		s.ended.Store(true)
	} else if ctx.Err() == nil {
		s.warned.Do(s.warn)
	}
}

// awaitSeed replaces await in a pool that can't have keepers. It waits only for a configured seed, so
// that a lone program isn't delayed.
func (s *poolSearch) awaitSeed(ctx context.Context, deadline time.Time) {
	patience := patienceBefore(deadline, seedPatience-s.a.pool.Search().Elapsed)
	if patience <= 0 {
		return
	}

	wake.Until(ctx, searchPoll, patience, func() bool {
		search := s.a.pool.Search()
		return !s.lacksSeed(&search)
	})
}

// patienceBefore shortens patience so that a job can still be stored before deadline, which may be zero.
func patienceBefore(deadline time.Time, patience time.Duration) time.Duration {
	if deadline.IsZero() {
		return patience
	}

	left := time.Until(deadline)
	return min(patience, left-min(deadlineMargin, left/2))
}

// hasEnded reports whether the agent has found keepers, or can assume that there are none.
func (s *poolSearch) hasEnded() bool {
	_, kept := jobs.PoolOf(s.a.pool.Members())
	if kept || s.a.keeperMemory.hasKeepers() {
		return true
	}

	search := s.a.pool.Search()
	isLate := search.Elapsed >= seedPatience
	switch {
	case s.lacksSeed(&search):
		return false
	case search.Elapsed < quickSearch && s.a.rotation.IsReplaceable() && !s.a.hostHasKeepers():
		return true // no other host has the secret
	case search.Elapsed < quickSearch:
		return !s.a.cfg.Multicast && !search.TriesPeers && search.UntriedSeeds == 0
	}
	return search.SeedAnswered || search.UntriedSeeds == 0 || isLate
}

// lacksSeed reports whether none of the configured seeds has answered. The seed of an invitation doesn't count,
// because the inviting host may be gone for good.
func (s *poolSearch) lacksSeed(search *membership.Search) bool {
	return len(s.a.cfg.Join) > 0 && !search.SeedAnswered && !search.SeedIsSelf
}

func (s *poolSearch) warn() {
	why := "the caller's deadline came before the agent had searched for its pool"
	if search := s.a.pool.Search(); s.lacksSeed(&search) {
		why = strings.Join(s.a.cfg.Join, ", ") + " hasn't answered"
	}

	warnAloud(s.a.cfg.Logger, fmt.Sprintf("agent: keys, limits and schedules apply only to this host for now, because %s "+
		"(if the pool has keepers, such jobs may run twice or exceed their limits)", why))
}
