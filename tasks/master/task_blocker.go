package master

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
)

// blocker keeps tasks waiting outside the scheduler, for one particular reason. It is responsible
// for ending each wait, usually with task.requeue. A task may also leave earlier, for example when
// it is cancelled. Blockers aren't stored in the journal, because a restored task runs into the
// same reason again.
//
// Master.mu guards all blockers. These are their types, and what their tasks wait for:
//
//   - pacing: a run that is pending, on hold or at its concurrency limit (run_pacing.go)
//   - lookups: the search for a result to reuse (reuse_lookup.go)
//   - limitWait: capacity under each -limit of the job (limit.go)
//   - retryDelay: the delay before the next attempt (task_backoff.go)
//   - setupDelay: the next retry of the job's setup, after a restart (prepare_setupretry.go)
//   - recovery: a lost temporary file to be recreated (temp_recovery.go)
//   - holderWatch: an answer from a worker that may still have the files that the task would
//     recreate (temp_holderwatch.go)
//   - inquiry: answers from the workers that may have an attempt, after a crash
//     (journal_inquiry.go)
//   - quarantine: the check whether another host uses a copy of the state directory
//     (journal_quarantine.go)
//   - clientAbsence: the batch's client to reconnect after a restart (batch_rejoin.go)
//   - lastTurns: the last attempts of other Go functions that were lost together with the task
//     (attempt_lastturn.go)
//
// To add a blocker, follow the steps in docs/internals/architecture.md#phases.
type blocker interface {
	// add and remove are called by task.move, and must not move the task.
	add(*task)
	remove(*task)

	// reason says what the task waits for.
	reason(*task) *tasks.Wait
}

// block makes t wait for b. t must not have an open attempt.
func (t *task) block(b blocker) { t.move(destination{phase: life.Blocked, blocker: b}) }

// blockerBeforeOffer returns the blocker that prevents t from being sent to its worker now, or nil.
// t must not have an open attempt.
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

// blocker returns what the blocked task t is waiting for. To save memory, tasks don't store the
// blocker if it is the pacing, for which millions may be waiting.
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

// enqueue hands t to the scheduler, unless it must first wait for a reuse lookup or its shared
// limits. again means that t was queued before, and returns to its old position.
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
