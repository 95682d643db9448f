package membership

import (
	"context"
	"iter"
	"slices"

	"github.com/scagent/scagent/membership/wake"
)

// ChangeKind says what happened to the member in a [Change].
type ChangeKind string

const (
	// MemberJoined means that the member has joined or come back. A new watch also reports it for
	// every member that is already present.
	MemberJoined ChangeKind = "joined"

	// MemberChanged means that something about a present member has changed, such as its data, its
	// availability, or whether it is [Suspect]. Changes that affect only Busy, BusyGPUs and Load
	// aren't reported.
	MemberChanged ChangeKind = "changed"

	// MemberLeft means that the member has announced that it is leaving, or was removed.
	MemberLeft ChangeKind = "left"

	// MemberFailed means that the member has stopped answering, or has restarted without announcing
	// that it was leaving.
	MemberFailed ChangeKind = "failed"
)

// Change reports that a member joined, changed, left or failed. Agent.WatchMembers yields these
// values.
//
// For each member, you first get [MemberJoined], then any number of [MemberChanged], and finally
// [MemberLeft] or [MemberFailed]. The sequence starts again if the member comes back.
type Change struct {
	// Kind says what happened.
	Kind ChangeKind
	// Member is the member's state after the change. Member.Status.Present reports whether it is
	// still in the pool.
	Member Member
}

// Watch is for scagent's own use; programs call Agent.WatchMembers. It yields [MemberJoined] for
// each present member, including this node, and then the changes to the members, until ctx ends or
// the Pool is closed. Each loop over the result starts a new watch.
//
// The Pool never waits for the reader. Instead, it merges each member's unread changes, so a slow
// reader skips intermediate states but always ends up with the current ones.
func (p *Pool) Watch(ctx context.Context) iter.Seq[Change] {
	return func(yield func(Change) bool) {
		w := p.view.addWatcher()
		defer p.view.removeWatcher(w)

		for {
			changes := p.view.takeChanges(w)
			for _, c := range changes {
				if ctx.Err() != nil || p.ctx.Err() != nil {
					return
				}
				if more := yield(c); !more {
					return
				}
			}
			if len(changes) > 0 {
				continue
			}

			select {
			case <-w.news:
			case <-ctx.Done():
				return
			case <-p.ctx.Done():
				return
			}
		}
	}
}

// watcher holds the changes that one reader of Pool.Watch hasn't taken yet. view.mu guards it.
//
// It has at most one entry for each member that is present, or that the reader believes to be
// present.
type watcher struct {
	news  wake.Signal
	queue []*unread          // in the order of their first changes
	byID  map[string]*unread // the same entries
}

// unread records how a member has changed since the reader last saw it.
type unread struct {
	id    string
	known *Member // the state that the reader last saw; nil if the member was absent
	ended *Member // the final state, if the member has left or failed since then
	now   *Member // the current state; nil if the member is absent
}

// addWatcher returns a watcher for a reader that knows no members.
func (v *view) addWatcher() *watcher {
	w := &watcher{news: wake.New(), byID: make(map[string]*unread)}

	v.mu.Lock()
	defer v.mu.Unlock()

	for _, m := range v.membersLocked() {
		w.note(m.ID, nil, m)
	}
	v.watchers[w] = struct{}{}
	return w
}

func (v *view) removeWatcher(w *watcher) {
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.watchers, w)
}

// takeChanges returns the changes of the first member that has any.
func (v *view) takeChanges(w *watcher) []Change {
	v.mu.Lock()
	defer v.mu.Unlock()

	for len(w.queue) > 0 {
		u := w.queue[0]
		w.queue = w.queue[1:]
		delete(w.byID, u.id)

		if changes := u.changes(); len(changes) > 0 {
			return changes
		}
	}
	return nil
}

// note records that m has replaced old in the view. Either may be nil.
func (w *watcher) note(id string, old, m *Member) {
	u := w.byID[id]
	if u == nil {
		if !differsForReader(ifPresent(old), ifPresent(m)) {
			return
		}

		u = &unread{id: id, known: ifPresent(old)}
		w.byID[id] = u
		w.queue = append(w.queue, u)
	}

	// Record a leave or failure right away, because the view may drop the member before the reader
	// asks.
	if u.known != nil && u.ended == nil {
		u.ended = endOf(old, m)
	}
	u.now = ifPresent(m)

	// Drop a member that joined and left before the reader saw it, so that a stuck reader's queue
	// doesn't keep growing.
	if u.known == nil && u.now == nil {
		delete(w.byID, id)
		w.queue = slices.DeleteFunc(w.queue, func(other *unread) bool { return other == u })
		return
	}
	w.news.Send()
}

// changes returns the steps from the reader's knowledge to the current state.
func (u *unread) changes() []Change {
	if u.known == nil {
		return []Change{{MemberJoined, *u.now}}
	}

	if u.ended == nil {
		if !differsForReader(u.known, u.now) {
			return nil
		}
		return []Change{{MemberChanged, *u.now}}
	}

	end := Change{MemberFailed, *u.ended}
	if u.ended.Status == Left {
		end.Kind = MemberLeft
	}
	if u.now == nil {
		return []Change{end}
	}
	return []Change{end, {MemberJoined, *u.now}}
}

// endOf returns the final state of the present member m if replacing it with next means that its
// process has ended. It returns nil if the same process is still present.
func endOf(m, next *Member) *Member {
	switch {
	case next == nil || next.Boot != m.Boot:
		return m.afterEnd()
	case !next.Status.Present():
		return next
	}
	return nil
}

// ifPresent returns m if it is a present member, and otherwise nil.
func ifPresent(m *Member) *Member {
	if m == nil || !m.Status.Present() {
		return nil
	}
	return m
}

// differsForReader reports whether two states of a member differ in anything but Busy, BusyGPUs and
// Load. Either may be nil.
func differsForReader(a, b *Member) bool {
	if a == nil || b == nil {
		return a != b
	}

	sameFigures := *b
	sameFigures.Busy = a.Busy
	sameFigures.BusyGPUs = a.BusyGPUs
	sameFigures.Load = a.Load
	return !equalMembers(a, &sameFigures)
}
