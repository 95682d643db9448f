package membership

import (
	"context"
	"iter"
	"slices"

	"github.com/scagent/scagent/membership/wake"
)

// ChangeKind says what has happened to a member.
type ChangeKind string

const (
	// MemberJoined reports a member that was present when the watch began, has joined, or has come back.
	MemberJoined ChangeKind = "joined"

	// MemberChanged reports a change of a present member, such as its data, its availability, or a suspicion.
	// Changes of Busy, BusyGPUs and Load alone are not reported.
	MemberChanged ChangeKind = "changed"

	// MemberLeft reports a member that has announced its leave, or was removed.
	MemberLeft ChangeKind = "left"

	// MemberFailed reports a member that has stopped answering, or has restarted without a leave.
	MemberFailed ChangeKind = "failed"
)

// Change is one step of a watch of the members. The changes of one member begin with MemberJoined, continue with any
// number of MemberChanged, and end with MemberLeft or MemberFailed. They begin again if the member comes back.
type Change struct {
	Kind   ChangeKind
	Member Member // after the change; Member.Status.Present says whether it belongs to the pool now
}

// Watch yields MemberJoined for each present member, this node included, and then the changes of the members. It
// ends with ctx or Close. Each iteration is a watch of its own.
//
// The Pool never waits for the reader. It merges the unread changes of each member, so that a slow reader skips
// states but arrives at the current ones.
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

// watcher has the changes that one reader has not taken yet. view.mu guards it.
//
// It has at most one entry for each member that is present, or that the reader believes to be present.
type watcher struct {
	news  wake.Signal
	queue []*unread          // in the order of their first changes
	byID  map[string]*unread // the same entries
}

// unread is the difference between a member and the reader's knowledge of it.
type unread struct {
	id    string
	known *Member // as the reader knows it; nil if absent
	ended *Member // known, after it has left or failed; nil if it has not
	now   *Member // nil if absent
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

	// The end is recorded at once, because the view may have dropped the member before the reader asks.
	if u.known != nil && u.ended == nil {
		u.ended = endOf(old, m)
	}
	u.now = ifPresent(m)

	// A member that came and went unseen must not stay in the queue of a reader that is stuck.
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

// endOf returns the last state of a present member whose process has ended, or nil if it continues as next.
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

// differsForReader reports whether two states differ in more than their figures. Either may be nil.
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
