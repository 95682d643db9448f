package agent

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
)

// WatchMembers yields membership.MemberJoined for each present member, this node included. It then yields each join,
// change, leave and failure, in the order in which this node learns of them. A member that restarts leaves or fails,
// and joins again.
//
// The agent never waits for the loop. While the loop is busy, the changes of each member merge, and keep the place of
// the first. A slow loop therefore skips states, but always arrives at the current members.
//
// Members include nodes that run no tasks: trackers, masters, and the member pool of the keepers. See
// membership.Member.Has. A member with large data may appear before its data does, see Member.DocumentKnown.
//
// The loop waits for Start, and ends when ctx ends or the agent closes. Any number of loops may run at once, and they
// may call the agent.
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
