package tasks

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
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
	// AtMostOnce prevents a second start of the function, also if its worker is lost. Retry then has no effect.
	// Default: false.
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
	// Ship sends this program to the worker, which runs the function from there, see agent.RunShipped. It does so even
	// if a function of that name is registered there. Default: false.
	Ship bool
}

// platform returns the Task.Ship of calls. o may be nil.
func (o *CallOptions) platform() string {
	if o == nil || !o.Ship {
		return ""
	}
	return Platform
}

// Options returns the options of a submission with the same meaning.
func (o *CallOptions) Options() Options {
	to := DefaultOptions()
	to.Timeout = o.Timeout
	to.Retry = o.Retry
	to.Priority = o.Priority
	to.Need = o.Need
	to.RetryWait = cmp.Or(o.RetryWait, to.RetryWait)
	to.Slots = cmp.Or(o.Slots, to.Slots)
	to.WaitWorkers = cmp.Or(o.WaitWorkers, to.WaitWorkers)

	if o.AtMostOnce {
		to.Attempts = 1
		to.Retry = 0
	}
	return to
}

// With returns the function with options for its calls. Zero fields keep the values of an earlier With.
//
//	out, err := resize.With(tasks.CallOptions{Retry: 3}).Call(ctx, a, tasks.Any(), in)
func (f Func[In, Out]) With(o CallOptions) Func[In, Out] {
	if old := f.options; old != nil {
		o = CallOptions{
			Timeout:     cmp.Or(o.Timeout, old.Timeout),
			Retry:       cmp.Or(o.Retry, old.Retry),
			RetryWait:   cmp.Or(o.RetryWait, old.RetryWait),
			AtMostOnce:  o.AtMostOnce || old.AtMostOnce,
			Slots:       cmp.Or(o.Slots, old.Slots),
			Need:        cmp.Or(o.Need, old.Need),
			Priority:    cmp.Or(o.Priority, old.Priority),
			WaitWorkers: cmp.Or(o.WaitWorkers, old.WaitWorkers),
			Ship:        o.Ship || old.Ship,
		}
	}

	f.options = &o
	return f
}

// Call runs the function on one worker that the target allows, and returns the
// function's result. Where means any one matching worker here, but each of them in a submission.
// The function's context has the deadline of ctx, and ends when ctx does.
// A call that fails returns a *RunError, which says whether the function may have run. If ctx
// ended the call, the error wraps context.DeadlineExceeded or the cause of the cancellation.
func (f Func[In, Out]) Call(ctx context.Context, c Caller, target Target, in In) (Out, error) {
	var zero Out
	t, err := f.Task(in)
	if err != nil {
		return zero, err
	}
	if err := checkAgent(c); err != nil {
		return zero, err
	}

	if target.Where != "" && target.N == 0 && len(target.On) == 0 {
		target.N = 1 // any one of the matching workers
	}
	if target.Several() {
		return zero, fmt.Errorf("%w: Call runs on only one worker; hint: submit f.Task(in) to use several", ErrBadTarget)
	}

	var res Result
	oc, takesOptions := c.(OptionsCaller)
	switch {
	case f.options == nil:
		res, err = c.Call(ctx, t, target)
	case takesOptions:
		res, err = oc.CallWith(ctx, t, target, f.options.Options())
	default:
		err = fmt.Errorf("%w: a %T accepts no options", ErrBadOptions, c)
	}
	if err != nil {
		return zero, err
	}

	return f.Result(&res)
}

// errNoAgent is the error of a call with an agent that is nil.
var errNoAgent = rejection("the agent is nil; note: a shipped function has no agent, so it can't call other functions")

func checkAgent(a any) error {
	v := reflect.ValueOf(a)
	isNilPointer := v.Kind() == reflect.Pointer && v.IsNil()
	if a == nil || isNilPointer {
		return errNoAgent
	}
	return nil
}
