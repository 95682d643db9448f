package worker

import (
	"fmt"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/wire"
	"github.com/scagent/scagent/tasks/worker/internal/prefetch"
)

// SetSlots changes Config.Slots. Running attempts continue, even if they use more than n slots.
// Queued attempts that need more than n are rejected.
func (w *Worker) SetSlots(n int) error {
	if n < 1 {
		return fmt.Errorf("worker: Slots is %d, expected at least 1", n)
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.cfg.Slots = n
	w.rejectUnfitLocked()
	return nil
}

// rejectUnfitLocked rejects the queued attempts that need more slots or resources than the worker
// has in total, and starts the ones that fit.
func (w *Worker) rejectUnfitLocked() {
	for _, a := range w.attempts {
		if a.phase != wire.Queued {
			continue
		}

		if a.whole {
			a.slots = w.cfg.Slots
		}
		if why := w.unfitLocked(a); why != "" {
			w.rejectQueuedLocked(a, tasks.Refused, why)
		}
	}

	w.startQueuedLocked()
}

// startQueuedLocked starts the queued attempts for which enough slots and resources are free.
func (w *Worker) startQueuedLocked() {
	if a := w.fillLocked(); a != nil {
		w.start(a)
	}
}

// rejectQueuedLocked forgets a queued attempt, and rejects it if it has a link.
func (w *Worker) rejectQueuedLocked(a *attempt, code tasks.Code, why string) {
	w.queue.remove(a)
	w.forgetInputsLocked(a)
	delete(w.attempts, a.key)
	if a.link != nil {
		w.rejectLocked(a.link, a.key, code, why)
	}
}

// enterLocked gives slots to a, and reports whether the caller must start it. An at-most-once
// attempt needs its master's grant first.
func (w *Worker) enterLocked(a *attempt) (starts bool) {
	w.holders++
	w.takeSlotsLocked(a)
	if !a.asksForInputs() {
		w.wantInputsLocked(a, prefetch.Running)
	}

	if !a.atMostOnce {
		w.readyLocked(a)
		return true
	}

	a.phase = wire.AwaitingGrant
	if a.link != nil {
		a.link.SendAccept(a.key, false)
	}
	return false
}

func (w *Worker) takeSlotsLocked(a *attempt) {
	w.busy += a.slots
	w.queue.accounts.enter(a, w.queue.lanes)
	w.resources.take(a)
	if a.needs != nil {
		w.watchHoldersLocked()
	}
}

func (w *Worker) releaseSlotsLocked(a *attempt) {
	w.busy -= a.slots
	w.queue.accounts.leave(a)
	w.resources.release(a)
	if a.needs != nil {
		w.watchHoldersLocked()
	}
}

// leaveLocked releases the slots and resources of a, and gives them to queued attempts. It returns
// the first of these attempts, which the caller must start, or nil.
func (w *Worker) leaveLocked(a *attempt) (first *attempt) {
	w.endLoansLocked(a)
	w.holders--
	if a.aside == nil {
		w.releaseSlotsLocked(a)
	} else {
		w.forgetAsideLocked(a)
	}
	w.descriptors.remove(a)
	w.forgetInputsLocked(a)

	if w.holders == 0 {
		w.changed.Broadcast()
	}
	return w.fillLocked()
}

// fillLocked gives the free slots to queued attempts. It starts all of them except the first, which
// it returns for the caller to start.
func (w *Worker) fillLocked() (first *attempt) {
	for !w.closed && w.resumeReturningLocked() { // even while draining, when only calls by its own functions are queued
		next := w.nextLocked()
		if next == nil {
			break
		}

		starts := w.enterLocked(next)
		switch {
		case !starts:
		case first == nil:
			first = next
		default:
			w.start(next)
		}
	}

	w.reportBusyLocked()
	return first
}

// nextLocked removes and returns the next queued attempt that can start, or returns nil. An attempt
// that is waiting for resources lets later attempts take the free slots. An attempt that is waiting
// for slots can be overtaken only by attempts that need none, or that borrow lent slots.
func (w *Worker) nextLocked() *attempt {
	free := max(0, w.cfg.Slots-w.busy)
	w.queue.sort()
	if borrower := w.nextBorrowerLocked(); borrower != nil {
		return borrower
	}

	if w.queue.needy == 0 {
		return w.queue.pop(free)
	}

	awaited := tasks.Resources{}
	for a := range w.queue.each {
		hasNeeds := w.resources.free(a, awaited)
		if hasNeeds && a.slots <= free {
			w.queue.take(a)
			return a
		}

		if hasNeeds {
			w.queue.claim(a, free)
			free = 0
		}
		awaited.Add(a.needs, 1)
	}
	return nil
}

// reportBusyLocked calls Config.Busy if the number of slots or GPUs in use has changed.
func (w *Worker) reportBusyLocked() {
	gpus := w.resources.used[tasks.GPU]
	if w.busy != w.reported || gpus != w.reportedGPUs {
		w.reported = w.busy
		w.reportedGPUs = gpus
		w.cfg.Busy(w.busy)
	}
}
