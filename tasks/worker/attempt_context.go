package worker

import (
	"context"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
)

// runContext is the context of a running attempt. It allocates nothing until the runner waits
// for its end, or asks for a value. Most small functions do neither.
type runContext struct {
	mu     sync.Mutex
	ctx    context.Context // created lazily by the method standard
	cancel context.CancelCauseFunc
	cause  error // why the attempt was stopped, or nil

	deadline time.Time     // zero if there is none; constant while the attempt runs, like timeout
	timeout  time.Duration // the duration that ends at deadline
	attempt  *attempt      // likewise constant; see Lend
}

// standard returns the equivalent context from package context, creating it on first use.
func (c *runContext) standard() context.Context {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx != nil {
		return c.ctx
	}

	c.ctx, c.cancel = context.WithCancelCause(context.Background())

	if !c.deadline.IsZero() {
		inner, cancel := context.WithDeadlineCause(c.ctx, c.deadline, &tasks.StopError{Reason: tasks.StopTimeout, After: c.timeout})
		outer := c.cancel
		c.ctx = inner
		c.cancel = func(cause error) {
			if !timedOut(cause) { // at the deadline inner ends by itself, with context.DeadlineExceeded
				outer(cause)
				cancel()
			}
		}
	}

	if c.cause != nil {
		c.cancel(c.cause)
	}
	return c.ctx
}

// stop cancels the context. Only the first cause is recorded.
func (c *runContext) stop(cause error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cause != nil {
		return
	}

	c.cause = cause
	if c.cancel != nil {
		c.cancel(cause)
	}
}

// Err is nil until the attempt is stopped.
func (c *runContext) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case timedOut(c.cause):
		return context.DeadlineExceeded
	case c.cause != nil:
		return context.Canceled
	case c.ctx != nil:
		return c.ctx.Err() // its deadline may have passed a moment ago
	}
	return nil
}

func timedOut(cause error) bool {
	stop, ok := cause.(*tasks.StopError)
	return ok && stop.Reason == tasks.StopTimeout
}

func (c *runContext) Deadline() (time.Time, bool) { return c.deadline, !c.deadline.IsZero() }
func (c *runContext) Done() <-chan struct{}       { return c.standard().Done() }

func (c *runContext) Value(key any) any {
	if key == (attemptKey{}) && c.attempt != nil {
		return c.attempt
	}
	return c.standard().Value(key) // context.Cause needs it
}
