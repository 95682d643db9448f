package master

import (
	"time"

	"github.com/scagent/scagent/membership/backoff"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/wire"
)

// spacePauses are the pauses after which a worker is offered the tasks that it has handed back for
// lack of disk space. That happens at once when a task ends there, but other programs free space too.
// The worker stops saving space for a task that isn't offered for 15 seconds.
var spacePauses = backoff.Pauses{First: 250 * time.Millisecond, Max: 10 * time.Second}

// oneSecondPause is the number of the pause in spacePauses that lasts a second.
const oneSecondPause = 3

// handleNoSpace requeues the task of a, whose files don't fit on its worker at the moment. This
// counts as neither an attempt nor a move.
func (a *attempt) handleNoSpace(cause *tasks.Cause) {
	t, w := a.t, a.worker()

	behind, _ := tasks.ParseID(cause.Behind) // zero if the worker doesn't say
	isBehindOwnRun := behind == t.run.id
	if isBehindOwnRun {
		behind = tasks.ID{}
	}

	w.m.sched.HandedBack(&t.Task, a.seat, behind)
	a.finish(life.Verdict{Reason: life.NoSpace, Uncounted: true})

	// Follower.Notify misses this wait, because an attempt has begun. After a first refusal, another
	// worker may still take the task.
	if a.key().N > 1 && !isBehindOwnRun && time.Since(t.queuedAt.Time()) >= explainAfter {
		if wait := t.waitReason(nil); wait.Is(tasks.WaitSpace) {
			t.run.noticeWaitLocked(wait)
		}
	}

	if w.spaceTimer == nil {
		w.offerSpaceLater(1)
	}
}

// SpaceFreed offers a worker the tasks that it has handed back, because a task has ended there.
func (m *Master) SpaceFreed(l *wire.Link) {
	m.mu.Lock()
	defer m.scheduleAndUnlock()

	w := m.roster.workers[l.Peer().Node]
	if w == nil || w.link != l || m.closed {
		return
	}

	// For a second, the worker may still be saving the space for a task that has gone elsewhere.
	m.sched.SpaceFreed(&w.Worker)
	w.offerSpaceLater(oneSecondPause)
}

// offerSpaceLater offers w the tasks that it has handed back after the nth pause, and so on until
// none is left. It replaces the earlier plan.
func (w *worker) offerSpaceLater(n int) {
	if w.spaceTimer != nil {
		w.spaceTimer.Stop()
	}

	w.spaceTimer = w.m.after(spacePauses.Nth(n), func() {
		if w.m.roster.workers[w.ID] == w && w.m.sched.OfferSpace(&w.Worker) {
			w.offerSpaceLater(n + 1)
		} else {
			w.spaceTimer = nil
		}
	})
}
