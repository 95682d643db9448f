package calls

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
)

// The window is how many calls are sent to the agent at a time, and is large enough to keep all
// slots busy. Further calls wait in the ledger, where cancelling them costs nothing.
const (
	minWindow     = 500
	windowPerSlot = 8
)

// ledger tracks the requests that are waiting to be handled, and the calls that haven't been
// answered yet. It is safe for concurrent use.
type ledger struct {
	out       *output
	cancelled chan struct{} // signals that toStop has grown

	mu      sync.Mutex // guards the fields below; lock order: mu, then output.mu
	changed sync.Cond  // wakes the next method
	queue   []*request // unbounded, because a cancellation may follow any number of calls
	open    map[uint64]*call
	sent    map[int]*call // the calls sent to the agent, by task index
	toStop  map[int]bool  // indexes of cancelled calls whose tasks the agent has yet to stop
	count   int           // how many tasks have been sent
	window  int
	ended   bool     // the caller sends no more calls
	fatal   *failure // the first fatal error; once it is set, next returns nil
	closed  bool
}

// call is a call that hasn't been answered yet.
type call struct {
	*request
	index int // the index of its task in the batch, or unsent
}

const unsent = -1

func newLedger(out *output) *ledger {
	l := &ledger{
		out:       out,
		cancelled: make(chan struct{}, 1),
		open:      map[uint64]*call{},
		sent:      map[int]*call{},
		toStop:    map[int]bool{},
		window:    minWindow,
	}
	l.changed.L = &l.mu
	return l
}

// accept records a request without blocking. It returns an error if the request violates the
// protocol.
func (l *ledger) accept(r *request) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.changed.Signal()

	switch {
	case l.closed:
	case r.Cancel != nil:
		l.cancelLocked(*r.Cancel)
	case r.End:
		l.ended = true
	case r.ID == nil:
		l.queue = append(l.queue, r)
	case l.ended:
		return errors.New("a call follows the end")
	case l.open[*r.ID] != nil:
		return fmt.Errorf("the id %d belongs to an open call", *r.ID)
	default:
		l.open[*r.ID] = &call{request: r, index: unsent}
		l.queue = append(l.queue, r)
	}
	return nil
}

func (l *ledger) cancelLocked(id uint64) {
	switch c := l.open[id]; {
	case c == nil: // already answered
	case c.index == unsent:
		l.answerLocked(c, &reply{Error: newFailure(reasonCancelled, "cancelled")})
	default:
		l.toStop[c.index] = true
		select {
		case l.cancelled <- struct{}{}:
		default:
		}
	}
}

// next removes the next request from the queue and returns it. It blocks while the queue is empty
// or the window is full. It returns nil after the last request or a fatal error.
func (l *ledger) next() *request {
	l.mu.Lock()
	defer l.mu.Unlock()

	for l.fatal == nil && !l.closed {
		if len(l.queue) == 0 && l.ended {
			break
		}
		if len(l.queue) == 0 || len(l.sent) >= l.window {
			l.changed.Wait()
			continue
		}

		r := l.queue[0]
		l.queue[0] = nil
		l.queue = l.queue[1:]
		if r.ID == nil || l.callOfLocked(r) != nil {
			return r
		}
	}
	return nil
}

// callOfLocked returns the open call for r, or nil if r has been answered. It compares the
// requests, because a later call may have reused the ID.
func (l *ledger) callOfLocked(r *request) *call {
	if c := l.open[*r.ID]; c != nil && c.request == r {
		return c
	}
	return nil
}

// markSent records that a call is being sent, and assigns the index of its task. ok is false if the
// call has been cancelled in the meantime.
func (l *ledger) markSent(r *request) (index uint32, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	c := l.callOfLocked(r)
	if c == nil {
		return 0, false
	}

	c.index = l.count
	l.count++
	l.sent[c.index] = c
	return uint32(c.index), true
}

// reject answers a call that cannot be sent.
func (l *ledger) reject(r *request, f *failure) { l.answer(r, &reply{Error: f}) }

// answer sends the reply to a request for which no task was sent. It does nothing if the request
// has already been answered.
func (l *ledger) answer(r *request, answer *reply) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if c := l.callOfLocked(r); c != nil {
		l.answerLocked(c, answer)
	}
}

// finish sends the reply to the call whose task has the given index.
func (l *ledger) finish(index int, answer *reply) {
	l.mu.Lock()
	defer l.mu.Unlock()

	wasCancelled := answer.Error != nil && answer.Error.Reason == reasonCancelled
	if wasCancelled && l.fatal != nil { // the fatal error is what cancelled the task
		answer.Error = l.fatal
	}

	if c := l.sent[index]; c != nil {
		l.answerLocked(c, answer)
	}
	if len(l.queue) > 0 {
		l.changed.Signal()
	}
}

func (l *ledger) answerLocked(c *call, answer *reply) {
	delete(l.open, *c.ID)
	delete(l.sent, c.index)
	delete(l.toStop, c.index)

	answer.ID = c.ID
	l.out.put(answer)
}

func (l *ledger) hasOpenCalls() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.open) > 0
}

// hasTasksToStop reports whether a cancellation has not reached the agent yet.
func (l *ledger) hasTasksToStop() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.toStop) > 0
}

// mustStop reports whether the call with the given task index was cancelled, and the agent hasn't
// been told yet.
func (l *ledger) mustStop(index int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.toStop[index]
}

// markStopped records that the agent has accepted the request to cancel a task.
func (l *ledger) markStopped(index int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.toStop, index)
}

// setSlots resizes the window for the given number of worker slots.
func (l *ledger) setSlots(slots int) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.window = max(minWindow, windowPerSlot*slots)
	l.changed.Signal()
}

// fail records a fatal error, unless there is an earlier one.
func (l *ledger) fail(f *failure) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.fatal == nil {
		l.fatal = f
	}
	l.changed.Signal()
}

func (l *ledger) hasFailed() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.fatal != nil
}

// close answers all open calls with the fatal error, and returns that error. It returns nil if the
// session ended normally.
func (l *ledger) close() *failure {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.closed = true
	l.changed.Signal()

	isComplete := l.ended && len(l.open) == 0
	if l.fatal == nil && !isComplete {
		l.fatal = errJobStopped
	}
	for _, id := range slices.Sorted(maps.Keys(l.open)) {
		l.answerLocked(l.open[id], &reply{Error: l.fatal})
	}
	return l.fatal
}
