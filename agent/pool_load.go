package agent

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/agent/bus"
	"github.com/scagent/scagent/agent/doctor"
	"github.com/scagent/scagent/agent/hook"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
)

const (
	// followEvery is how often the figures are updated for a reader of events, and for tasks whose query uses them.
	followEvery = time.Second
	// placementAge is the age at which the figures are updated for other tasks. These depend less on them: workers
	// report on their links, and a task that waits at a full worker is recalled.
	placementAge = 3 * time.Second
	// placementWait is how long such a task waits for figures that are much older.
	placementWait = 20 * time.Millisecond
	// eventsWait bounds the wait until the master has the answers. The caller may be the handler of events itself.
	eventsWait = 100 * time.Millisecond
)

// eventUpdate is the name of the event that a change of the figures causes.
const eventUpdate = string(membership.MemberUpdate)

// figures decides when this node asks the workers for their busy slots and load, see membership.Pool.AskFigures.
type figures struct {
	pool *membership.Pool // constant from the start of the pool on

	followers atomic.Int32 // calls of follow that have not ended
	hooked    atomic.Bool  // a hook names eventUpdate
}

// follow keeps the figures current until the caller calls stop, once.
func (f *figures) follow() (stop func()) {
	f.followers.Add(1)
	return func() { f.followers.Add(-1) }
}

// followForHooks keeps the figures current while a hook names the event update. Hooks for all events do not count:
// they usually run on each host, and each would then ask all others every second.
func (f *figures) followForHooks(hooks []hook.Hook) {
	f.hooked.Store(slices.ContainsFunc(hooks, func(h hook.Hook) bool { return h.Pattern == bus.Pattern(eventUpdate) }))
}

// keepCurrent asks for the figures while a follower or the master needs them.
func (f *figures) keepCurrent(ctx context.Context, beat doctor.Beat, masterNeed func() schedule.Need) {
	for wake.Wait(ctx, beat(followEvery)) {
		age := f.pool.FiguresAge()
		if age == 0 {
			continue
		}

		need := masterNeed()
		isFollowed := f.followers.Load() > 0 || f.hooked.Load() || need == schedule.QueriesFigures
		if isFollowed || need == schedule.PrefersFigures && age >= placementAge {
			f.pool.AskFigures()
		}
	}
}

// prepare gives the master the figures that it needs to choose workers for a target. The caller calls done after the
// submission, which may wait until a worker matches.
func (f *figures) prepare(ctx context.Context, t *tasks.Target) (done func()) {
	need := schedule.NeedOf(t)
	if need == schedule.NeedsNoFigures {
		return noDone
	}

	age := f.pool.FiguresAge()
	if need == schedule.QueriesFigures {
		if age >= followEvery {
			f.awaitAtMaster(ctx)
		}
		return f.follow()
	}

	switch {
	case age >= 2*placementAge:
		ctx, cancel := context.WithTimeout(ctx, placementWait)
		defer cancel()
		f.awaitAtMaster(ctx)
	case age >= placementAge: // a steady stream of tasks never waits
		f.pool.AskFigures()
	}
	return noDone
}

// awaitAtMaster asks for the figures, and waits until the master has them.
func (f *figures) awaitAtMaster(ctx context.Context) {
	f.pool.AwaitFigures(ctx)

	ctx, cancel := context.WithTimeout(ctx, eventsWait)
	defer cancel()
	f.pool.AwaitEvents(ctx)
}

// awaitFigures updates the figures of the members, if the agent runs.
func (a *Agent) awaitFigures(ctx context.Context) {
	if a.running() == nil {
		a.pool.AwaitFigures(ctx)
	}
}
