package agent

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/agent/doctor"
	"github.com/scagent/scagent/agent/hook"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
)

const (
	// followEvery is how often the workers' load figures are refreshed while an event subscriber or
	// a task's query depends on them.
	followEvery = time.Second
	// placementAge is the age at which the load figures are refreshed for placing other tasks.
	// Those tasks depend less on them, because workers also report their load on open connections,
	// and a task that waits at a full worker is recalled.
	placementAge = 3 * time.Second
	// placementWait is how long a submission waits for new figures if the current ones are at least
	// twice as old as placementAge.
	placementWait = 20 * time.Millisecond
	// eventsWait limits the wait for the workers' answers to reach the master. The limit is needed
	// because the caller may itself be the event handler that delivers them.
	eventsWait = 100 * time.Millisecond
)

// eventUpdate is the name of the event for a changed member, which includes a change of its load
// figures.
const eventUpdate = string(membership.MemberUpdate)

// figures decides when this node polls the workers for their load figures, meaning their busy slots
// and load. See membership.Pool.AskFigures.
type figures struct {
	pool *membership.Pool // set by openPool, and constant afterwards

	followers atomic.Int32 // calls of follow that have not ended
	hooked    atomic.Bool  // a hook subscribes to eventUpdate by name
}

// follow keeps the load figures up to date until stop is called. The caller must call stop exactly
// once.
func (f *figures) follow() (stop func()) {
	f.followers.Add(1)
	return func() { f.followers.Add(-1) }
}

// followForHooks keeps the load figures up to date while a hook subscribes to the event "update" by
// name. Hooks for all events don't count: they usually run on every host, and each host would then
// poll all others every second.
func (f *figures) followForHooks(hooks []hook.Hook) {
	f.hooked.Store(slices.ContainsFunc(hooks, func(h hook.Hook) bool { return h.Pattern == message.Pattern(eventUpdate) }))
}

// keepCurrent polls the workers' load figures whenever a subscriber or the master needs them, until
// ctx ends.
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

// prepare refreshes the load figures if the master needs them to choose workers for t. The caller
// must call done after the submission, which may have to wait until a worker matches.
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
	case age >= placementAge: // refresh early, so that a steady stream of tasks never waits
		f.pool.AskFigures()
	}
	return noDone
}

// awaitAtMaster polls the workers' load figures, and waits until the master has received them.
func (f *figures) awaitAtMaster(ctx context.Context) {
	f.pool.AwaitFigures(ctx)

	ctx, cancel := context.WithTimeout(ctx, eventsWait)
	defer cancel()
	f.pool.AwaitEvents(ctx)
}

// awaitFigures refreshes the members' busy slots and load. It does nothing unless the agent is
// running.
func (a *Agent) awaitFigures(ctx context.Context) {
	if a.running() == nil {
		a.pool.AwaitFigures(ctx)
	}
}
