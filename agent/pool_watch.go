package agent

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
)

// WatchMembers yields the current members of the pool, and then their changes. It starts with a
// membership.MemberJoined for each present member, including this node. Joins, updates, leaves and
// failures follow in the order in which this node learns of them. A member that restarts first
// leaves or fails, and then joins again. Changes that affect only Busy, BusyGPUs and Load aren't
// reported.
//
// The agent never waits for the caller's loop. While the loop is busy, several changes of one
// member are merged into one, which keeps the position of the first. A slow loop therefore skips
// intermediate states, but always ends up with the current members.
//
// Some members run no tasks, such as trackers, masters, and the keepers' member named "pool". Check
// the role with membership.Member.Has. A member with large data may appear before its data does
// (see Member.DocumentKnown).
//
// The sequence waits for Start, and ends when ctx ends or the agent closes. Any number of loops may
// run at once, and they may call the agent's methods.
func (a *Agent) WatchMembers(ctx context.Context) iter.Seq[membership.Change] {
	return func(yield func(membership.Change) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		stop := context.AfterFunc(a.ctx, cancel)
		defer stop()

		if err := a.awaitStart(ctx); err != nil {
			return
		}
		a.pool.Watch(ctx)(yield)
	}
}

// awaitStart waits until the agent is up. It fails if ctx ends or the agent closes.
func (a *Agent) awaitStart(ctx context.Context) error {
	for {
		if err := a.running(); !errors.Is(err, ErrNotStarted) {
			return err
		}
		if !wake.Wait(ctx, time.After(membersInterval)) {
			return ctx.Err()
		}
	}
}
