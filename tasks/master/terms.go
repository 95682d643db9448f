package master

import (
	"fmt"

	"github.com/scagent/scagent/tasks/wire"
)

// terms returns how a worker must treat the attempts of t.
func (t *task) terms() wire.Terms {
	return wire.Terms{
		Stated:   true,
		Forced:   t.Class.Forced(),
		Detached: t.run.isDetachedLocked() && t.run.resumes,
		Batch:    t.run.FromInputs(),
		GiveUp:   t.run.Options.GiveUp,
		Lease:    t.offeredLease(),
	}
}

// Dropped handles a gap in the output of a detached attempt, which has written more than its worker keeps without a link.
func (m *Master) Dropped(l *wire.Link, k wire.Key, s wire.Stream, total int64) {
	m.mu.Lock()
	defer m.mu.Unlock()

	a := m.store.attempt(l, k)
	if a == nil || a.hasRun() {
		return
	}

	t := a.t
	if gap := a.allocOutput().Drop(s, total); gap > 0 {
		text := fmt.Sprintf("%s has dropped %d bytes of %s of task %s while it had no connection", l.Peer().Name, gap, s, t.ID.Short())
		t.run.noticeLocked(text, text)
	}
}
