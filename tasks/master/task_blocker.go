package master

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
)

// blocker is a reason why tasks wait outside the scheduler. It must end each wait, mostly by task.requeue. A task may
// leave it earlier, such as by a cancellation. The journal has no blockers: a restored task meets its reason again.
//
// The blockers are pacing, lookups, limitWait, retryDelay, setupDelay, recovery, holderWatch, inquiry, clientAbsence and lastTurns.
// Master.mu guards them.
type blocker interface {
	// add and remove are called by task.move, and must not move the task.
	add(*task)
	remove(*task)

	// reason says what the task waits for.
	reason(*task) *tasks.Wait
}

// block lets t, which has no open attempt, wait for b.
func (t *task) block(b blocker) { t.move(destination{phase: life.Blocked, blocker: b}) }

// blockerBeforeOffer returns a reason why t, which has no open attempt, must not be sent to its worker now, or nil.
func (t *task) blockerBeforeOffer() blocker {
	if t.isQuarantined() {
		return t.run.m.quarantine
	}
	if q := t.run.inquiryLocked(); q != nil {
		return q
	}
	if b := t.run.batch; b != nil && b.absence != nil {
		return b.absence
	}
	if rc := t.blockingRecovery(); rc != nil {
		return rc
	}
	if hw := t.blockingWatch(); hw != nil {
		return hw
	}
	if d := t.restoredSetupDelay(); d != nil {
		return d
	}
	if turns := t.takeLastTurn(); turns != nil {
		return turns
	}
	return nil
}

// blocker returns what t, which is blocked, waits for. Millions may wait for the pacing, so a task does not store that one.
func (t *task) blocker() blocker {
	if t.extra != nil && t.extra.blocker != nil {
		return t.extra.blocker
	}
	return t.run.pacingLocked()
}

func (t *task) joinBlocker(b blocker) {
	if _, isPacing := b.(*pacing); !isPacing {
		t.allocExtra().blocker = b
	}
	b.add(t)
}

func (t *task) leaveBlocker() {
	t.blocker().remove(t)
	if t.extra != nil {
		t.extra.blocker = nil
	}
}

// enqueue gives t to the scheduler. With again, t was queued before, and returns to its place.
func (t *task) enqueue(again bool) {
	if t.needsLookup() {
		t.block(&t.run.allocExtraLocked().lookups)
		return
	}
	if t.hasLimits() {
		t.awaitLimits()
		return
	}
	t.move(destination{phase: life.Queued, again: again})
}
