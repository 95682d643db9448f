package worker

import (
	"context"

	"github.com/scagent/scagent/tasks/wire"
)

// While a function waits for a call that it has made, it lends its slots to tasks of a greater
// depth (tasks.Task.Depth), whichever function submitted them. The deepest call therefore always
// finds a slot, even if functions on two nodes call each other. Tasks of the same depth can't
// borrow, so the slots still limit the outer functions.
//
// Worker.busy counts both a lender and its borrower. A lender continues as soon as its call
// returns, even if another function's call has borrowed its slot.

// attemptKey is the context key under which a runContext returns its attempt.
type attemptKey struct{}

// CallDepth returns the tasks.Task.Depth for a task that is submitted with ctx. It is 0 unless ctx
// belongs to a running task function.
func CallDepth(ctx context.Context) int {
	if a, isOfFunction := ctx.Value(attemptKey{}).(*attempt); isOfFunction {
		return a.task.Depth + 1
	}
	return 0
}

// Lend lets nested calls use the slots of the task function to which ctx belongs, until end is
// called or the function returns. It does nothing for other contexts.
func Lend(ctx context.Context) (end func()) {
	a, isOfFunction := ctx.Value(attemptKey{}).(*attempt)
	if !isOfFunction {
		return func() {}
	}

	a.w.countLoan(a, 1)
	return func() { a.w.countLoan(a, -1) }
}

func (w *Worker) countLoan(a *attempt, change int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if a.phase != wire.Running {
		return
	}

	before := a.loans
	a.loans += change

	switch {
	case before == 0:
		w.lent.add(a.task.Depth, a.slots)
		w.startQueuedLocked()
	case a.loans == 0:
		w.lent.add(a.task.Depth, -a.slots)
	}
}

// endLoansLocked ends the lending of a's slots when its function has returned.
func (w *Worker) endLoansLocked(a *attempt) {
	if a.loans > 0 {
		a.loans = 0
		w.lent.add(a.task.Depth, -a.slots)
	}
}

// hasCallerLocked reports whether a function on this node is waiting for a. If so, a is accepted
// even while the worker drains, so that the function can finish.
func (w *Worker) hasCallerLocked(a *attempt) bool {
	return a.task.Depth > 0 && a.master == w.cfg.Node && !w.closed
}

// lentSlots maps a call depth to the number of slots that waiting functions of that depth have
// lent.
type lentSlots map[int]int

func (l lentSlots) add(depth, slots int) {
	if l[depth] += slots; l[depth] == 0 {
		delete(l, depth)
	}
}

// canBorrowLocked reports whether a can start by using the slots lent by functions of a lower
// depth, together with the free slots.
func (w *Worker) canBorrowLocked(a *attempt) bool {
	lent := 0
	for depth, slots := range w.lent {
		if depth < a.task.Depth {
			lent += slots
		}
	}
	return lent > 0 && a.slots <= w.cfg.Slots-w.busy+lent && w.resources.free(a, nil)
}

// nextBorrowerLocked removes an attempt that can start with lent slots from the queue, or returns nil.
func (w *Worker) nextBorrowerLocked() *attempt {
	if w.queue.nested == 0 || len(w.lent) == 0 {
		return nil
	}

	for a := range w.queue.each {
		if a.task.Depth > 0 && w.canBorrowLocked(a) {
			w.queue.take(a)
			return a
		}
	}
	return nil
}
