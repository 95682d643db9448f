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
	ctx    context.Context // made by standard; nil until then
	cancel context.CancelCauseFunc
	cause  error // why the attempt was stopped; nil: it was not

	deadline time.Time     // zero: none; constant while the attempt runs, like timeout
	timeout  time.Duration // that ends at the deadline
	attempt  *attempt      // likewise constant; see Lend
}

// standard returns the same context as one of package context, and makes it at the first call.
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

// stop ends the context. The first cause counts.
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
