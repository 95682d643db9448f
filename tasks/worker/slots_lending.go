package worker

import (
	"context"

	"github.com/scagent/scagent/tasks/wire"
)

// A function that waits for a call lends its slots to tasks of a greater depth (tasks.Task.Depth), whichever function has made them.
// The deepest call therefore always finds a slot, even if the functions of two nodes call each other. Tasks of the same depth
// get none, so the slots still bound the outer functions.
//
// Worker.busy counts both a lender and its borrower. A lender continues at once after its call, even if the call of another
// function has borrowed its slot.

// attemptKey is the key under which a runContext has its attempt.
type attemptKey struct{}

// CallDepth returns the tasks.Task.Depth for a task that is submitted with ctx. It is 0 unless ctx is that of a function.
func CallDepth(ctx context.Context) int {
	if a, isOfFunction := ctx.Value(attemptKey{}).(*attempt); isOfFunction {
		return a.task.Depth + 1
	}
	return 0
}

// Lend lends the slots of the function that has ctx, until end is called or the function returns. It does nothing for other contexts.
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

// endLoansLocked is called when a function has returned.
func (w *Worker) endLoansLocked(a *attempt) {
	if a.loans > 0 {
		a.loans = 0
		w.lent.add(a.task.Depth, -a.slots)
	}
}

// hasCallerLocked reports whether a function of this node waits for a. It must be able to finish while the worker drains.
func (w *Worker) hasCallerLocked(a *attempt) bool {
	return a.task.Depth > 0 && a.master == w.cfg.Node && !w.closed
}

// lentSlots has the slots of the functions that wait, by their depth.
type lentSlots map[int]int

func (l lentSlots) add(depth, slots int) {
	if l[depth] += slots; l[depth] == 0 {
		delete(l, depth)
	}
}

// canBorrowLocked reports whether the free slots and those that are lent to its depth suffice for a.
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
