package tasks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
)

// Caller submits a task to one worker and waits for its result; *agent.Agent is
// one.
type Caller interface {
	Call(ctx context.Context, t Task, target Target) (Result, error)
}

// OptionsCaller is a Caller that accepts options; *agent.Agent is one.
type OptionsCaller interface {
	CallWith(ctx context.Context, t Task, target Target, o Options) (Result, error)
}

// CallOptions control the delivery of a call. Zero fields have their defaults.
type CallOptions struct {
	// Timeout bounds one attempt at the function, in addition to the deadline of the context.
	// Default: none.
	Timeout time.Duration
	// Retry is how often a function that returned an error or panicked is called again, on another
	// worker if possible; see NoRetry. Default: 0.
	Retry int
	// RetryWait is the delay before the first of these calls; it doubles with each. Default: 100ms.
	RetryWait time.Duration
	// AtMostOnce prevents a second start of the function, also if its worker is lost. Default: false.
	AtMostOnce bool
	// Slots is the number of a worker's slots that the call holds, or NoSlot or AllSlots. Default: 1.
	Slots int
	// Need is what the call holds of a worker's resources, such as "gpu=1". Default: nothing.
	Need string
	// Priority orders calls that wait, larger first. Default: 0.
	Priority int
	// WaitWorkers is how long the call waits while no worker matches, also after the
	// last one was lost. Default: 10s.
	WaitWorkers time.Duration
}

func (o *CallOptions) options() Options {
	to := DefaultOptions()
	to.Timeout, to.Retry, to.Priority = o.Timeout, o.Retry, o.Priority
	to.Need = o.Need
	to.RetryWait, to.Slots, to.WaitWorkers = cmp.Or(o.RetryWait, to.RetryWait), cmp.Or(o.Slots, to.Slots), cmp.Or(o.WaitWorkers, to.WaitWorkers)
	if o.AtMostOnce {
		to.Attempts = 1
	}
	return to
}

// With returns the function with options for its calls:
//
//	out, err := resize.With(tasks.CallOptions{Retry: 3}).Call(ctx, a, tasks.Any(), in)
func (f Func[In, Out]) With(o CallOptions) Func[In, Out] {
	f.options = &o
	return f
}

// Call runs the function on one worker that the target allows, and returns the
// function's result. The function's context has the deadline of ctx, and ends when ctx does.
// A call that fails returns a *RunError, which says whether the function may have run. If ctx
// ended the call, the error wraps context.DeadlineExceeded or the cause of the cancellation.
func (f Func[In, Out]) Call(ctx context.Context, c Caller, target Target, in In) (Out, error) {
	var zero Out
	t, err := f.Task(in)
	if err != nil {
		return zero, err
	}
	if target.Where != "" && target.N == 0 && len(target.On) == 0 {
		target.N = 1 // any one of the matching workers
	}
	if target.Several() {
		return zero, fmt.Errorf("%w: Call is for one worker; submit f.Task(in) to reach several", ErrBadTarget)
	}
	var res Result
	switch oc, ok := c.(OptionsCaller); {
	case f.options == nil:
		res, err = c.Call(ctx, t, target)
	case ok:
		res, err = oc.CallWith(ctx, t, target, f.options.options())
	default:
		err = fmt.Errorf("%w: a %T accepts no options", ErrBadOptions, c)
	}
	if err != nil {
		return zero, err
	}
	return f.Result(&res)
}

// noRetry is the error of NoRetry.
type noRetry struct{ error }

func (e noRetry) Unwrap() error { return e.error }

// NoRetry wraps err, the error of a function that would fail each time. A function that returns it is
// not called again, whatever CallOptions.Retry or Options.Retry are.
func NoRetry(err error) error {
	if err == nil {
		return nil
	}
	return noRetry{err}
}

// IsNoRetry reports whether err wraps an error of NoRetry.
func IsNoRetry(err error) bool { return errors.As(err, new(noRetry)) }
