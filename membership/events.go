package membership

import (
	"context"
	"sync"

	"github.com/scagent/scagent/membership/wake"
)

// EventType says what kind of change an [Event] reports.
type EventType string

// The types of an [Event]. A member is available in a role while it is present in the pool and has
// that role. A worker must also be accepting tasks, so it becomes unavailable when Member.Available
// turns false.
const (
	WorkerAvailable    EventType = "workerAvailable"
	WorkerUnavailable  EventType = "workerUnavailable"
	MasterAvailable    EventType = "masterAvailable"
	MasterUnavailable  EventType = "masterUnavailable"
	TrackerAvailable   EventType = "trackerAvailable"
	TrackerUnavailable EventType = "trackerUnavailable"
	MemberUpdate       EventType = "update" // any other change to a Member's fields
)

// roleEvents holds the events for a role becoming available and unavailable, by index into roles.
var roleEvents = [...]struct{ available, unavailable EventType }{
	{WorkerAvailable, WorkerUnavailable},
	{MasterAvailable, MasterUnavailable},
	{TrackerAvailable, TrackerUnavailable},
}

// Event reports that a member became available or unavailable in a role, or changed in some other
// way. Programs receive events through agent.Config.OnEvent. To keep a list of the present members,
// it is easier to use [Change].
type Event struct {
	// Type says what happened.
	Type EventType
	// Member is the member's state after the change.
	Member Member
}

// notifier reports changes of members to Config.OnEvent. It queues only the ids of changed members. Changes
// therefore never wait for OnEvent, and the number of members bounds the queue. For each id, run compares the
// member's current state with the last reported one.
type notifier struct {
	view    *view
	onEvent func(Event)
	wake    wake.Signal

	waiters chan chan struct{} // requests from Pool.AwaitEvents; unbuffered

	mu     sync.Mutex
	queue  []string        // ids of changed members, oldest first, without duplicates
	queued map[string]bool // the same ids

	reported map[string]*Member // last reported state; owned by run
}

func newNotifier(v *view, onEvent func(Event)) *notifier {
	return &notifier{
		view:     v,
		onEvent:  onEvent,
		wake:     wake.New(),
		waiters:  make(chan chan struct{}),
		queued:   make(map[string]bool),
		reported: make(map[string]*Member),
	}
}

// changed queues the member with the given id.
func (n *notifier) changed(id string) {
	n.mu.Lock()
	if !n.queued[id] {
		n.queued[id] = true
		n.queue = append(n.queue, id)
	}
	n.mu.Unlock()

	n.wake.Send()
}

// run calls onEvent until ctx ends.
func (n *notifier) run(ctx context.Context) {
	for {
		var reported chan struct{}
		select {
		case <-ctx.Done():
			return
		case <-n.wake:
		case reported = <-n.waiters:
		}

		n.mu.Lock()
		ids := n.queue
		n.queue = nil
		clear(n.queued)
		n.mu.Unlock()

		for _, id := range ids {
			for _, e := range n.compare(id) {
				if ctx.Err() != nil {
					return
				}
				n.onEvent(e)
			}
		}
		if reported != nil {
			close(reported)
		}
	}
}

// AwaitEvents is for scagent's own use. It waits until Config.OnEvent has handled every change that
// Members already reflects, or until ctx ends. ctx must have a deadline, because a call from within
// OnEvent or after Close would otherwise wait forever.
func (p *Pool) AwaitEvents(ctx context.Context) {
	reported := make(chan struct{})
	wake.Put(ctx, p.notifier.waiters, reported)
	wake.Wait(ctx, reported)
}

// compare returns the events that lead from the last reported state of a member to its current one.
func (n *notifier) compare(id string) []Event {
	was, now := n.reported[id], n.view.find(id)
	if was == nil && now == nil {
		return nil
	}

	if now == nil {
		delete(n.reported, id)
		return roleChanges(was, was.afterEnd())
	}

	n.reported[id] = now
	if was == nil {
		if events := roleChanges(&Member{}, now); len(events) > 0 || now.removed {
			return events
		}
		return []Event{{MemberUpdate, *now}}
	}

	if was.Boot != now.Boot { // a restarted node first loses the roles of its old process
		return append(roleChanges(was, was.afterEnd()), roleChanges(was.afterEnd(), now)...)
	}

	events := roleChanges(was, now)
	updated := was != now && (!now.removed || was.Status != now.Status)
	if len(events) == 0 && updated {
		events = append(events, Event{MemberUpdate, *now})
	}
	return events
}

// afterEnd returns a copy of the member as it is once its process has ended. If it was present, its
// status becomes Failed.
func (m Member) afterEnd() *Member {
	if m.Status.Present() {
		m.Status = Failed
	}
	return &m
}

// roleChanges returns an event for each role that became available or unavailable.
func roleChanges(was, now *Member) []Event {
	var events []Event
	for i, r := range roles {
		switch before, after := was.offers(r), now.offers(r); {
		case !before && after:
			events = append(events, Event{roleEvents[i].available, *now})
		case before && !after:
			events = append(events, Event{roleEvents[i].unavailable, *now})
		}
	}
	return events
}
