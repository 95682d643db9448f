package worker

import (
	"context"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
)

// A runner can postpone its attempt, see execution.Attempt.Postpone. The attempt stays with this worker, but gives up its slots and
// resources until it is ready. Its master sees tasks.PhasePath, and offers other tasks for those slots.

// postponement is the state of an attempt that has temporarily given up its slots. Its fields are
// constant.
type postponement struct {
	*execution.Postponement
	resumed chan struct{} // closed when the attempt has slots again
}

// callPostponing calls the runner until it no longer postpones a.
func (w *Worker) callPostponing(a *attempt, call func() tasks.Outcome) tasks.Outcome {
	p := a.preparation
	for {
		o := call()

		request := p.postponed
		if request == nil {
			return o
		}
		p.postponed = nil

		defer request.End()
		if err := w.waitAside(a, request); err != nil {
			return process.Failure(&a.ctx, err)
		}
	}
}

// postpone releases the attempt's slots until request is ready. It implements
// execution.Attempt.Postpone, and only the runner's goroutine calls it.
func (p *preparation) postpone(request *execution.Postponement) {
	p.postponed = &postponement{Postponement: request, resumed: make(chan struct{})}
	p.a.w.stepAside(p.a, p.postponed)

	p.enter(tasks.PhasePath)
	p.report(request.Step)
}

// waitAside waits until the request of a is ready, and then until a has slots again.
func (w *Worker) waitAside(a *attempt, request *postponement) error {
	select {
	case <-request.Ready:
	case <-a.ctx.Done():
		return context.Cause(&a.ctx)
	}

	w.mu.Lock()
	w.returning = append(w.returning, a)
	w.startQueuedLocked()
	w.mu.Unlock()

	select {
	case <-request.resumed:
	case <-a.ctx.Done():
		return context.Cause(&a.ctx)
	}

	a.preparation.enter(tasks.PhaseInputs)
	a.preparation.report("")
	return nil
}

// stepAside gives the slots of a to other attempts.
func (w *Worker) stepAside(a *attempt, request *postponement) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.releaseSlotsLocked(a)
	a.aside = request

	// The postponement replaces any wait in the slot. The master must hear of it even if the step stays the same.
	a.preparation.isWaiting = false
	a.preparation.hasReported = false

	w.startQueuedLocked()
}

// resumeReturningLocked gives slots to the postponed attempts that are ready, and reports whether all have got theirs.
func (w *Worker) resumeReturningLocked() bool {
	for len(w.returning) > 0 {
		a := w.returning[0]
		isIdle := w.busy == 0 // the worker may have fewer slots than when it accepted a
		if fits := a.slots <= w.cfg.Slots-w.busy && w.resources.free(a, nil); !fits && !isIdle {
			return false
		}

		w.returning = w.returning[1:]
		w.takeSlotsLocked(a)
		close(a.aside.resumed)
		a.aside = nil
	}
	return true
}

// forgetAsideLocked cleans up after a postponed attempt that ends without getting its slots back.
func (w *Worker) forgetAsideLocked(a *attempt) {
	w.returning = slices.DeleteFunc(w.returning, func(o *attempt) bool { return o == a })
	a.aside = nil
}
