package tasks

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"time"
)

// Caller is what Func.Call needs to run a task. Pass an *agent.Agent, which implements it.
type Caller interface {
	// Call runs t on one worker that the target allows, and waits for its result.
	Call(ctx context.Context, t Task, target Target) (Result, error)
}

// OptionsCaller is what Func.Call needs in addition to Caller if options were set with Func.With.
// An *agent.Agent implements it.
type OptionsCaller interface {
	// CallWith is like Caller.Call, but takes options.
	CallWith(ctx context.Context, t Task, target Target, o Options) (Result, error)
}

// CallOptions control how a function call is delivered. Apply them with Func.With. Zero fields
// select the defaults.
type CallOptions struct {
	// Timeout limits each attempt of the call. The context's deadline applies as well. Default: no
	// limit.
	Timeout time.Duration
	// Retry is how many more times the function is called if it returns an error, panics or exceeds
	// Timeout, on another worker if possible. A function can skip the retries with NoRetry.
	// Default: 0.
	Retry int
	// RetryWait is the delay before the first retry. It doubles with each further retry, but not
	// beyond 5 minutes, and a random amount is added. Default: 100ms.
	RetryWait time.Duration
	// AtMostOnce prevents the function from being started twice, even if its worker is lost. Retry
	// then has no effect. Default: false, so a lost worker's calls run again elsewhere.
	AtMostOnce bool
	// Slots is how many of the worker's slots the call occupies, or NoSlot or AllSlots. A worker
	// has one slot per CPU by default. Default: 1.
	Slots int
	// Need lists the worker's resources that the call reserves, such as "gpu=1". Default: none.
	Need string
	// Priority orders the calls that are waiting for a slot. Higher values start first. Default: 0.
	Priority int
	// WaitWorkers is how long the call waits while no worker matches its target. This also applies
	// if the last matching worker is lost. Default: 10s.
	WaitWorkers time.Duration
	// Ship uploads this program's binary to the worker and runs the function in it, so that the
	// worker doesn't need to have registered the function. The binary is used even if the worker
	// has a function with the same name. The program must call agent.RunShipped. Default: false.
	Ship bool
}

// platform returns the value of Task.Ship for calls with these options. o may be nil.
func (o *CallOptions) platform() string {
	if o == nil || !o.Ship {
		return ""
	}
	return Platform
}

// Options converts o to the equivalent Options, with the defaults filled in, for use with a
// Submission or a batch.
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

// With returns a copy of f whose calls and jobs use the options o. Zero fields keep the values from
// an earlier With.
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

// Call runs the function on one worker and returns its result. c is usually an *agent.Agent.
// Nothing is stored: the function's context has the deadline of ctx, and ends when ctx does.
//
// The target is usually Any, On with one name, or Where, which here selects any one matching
// worker. A target of several workers, such as All, is an error.
//
// A call that is rejected returns an error that wraps ErrBadTask, ErrBadTarget, ErrBadOptions,
// ErrNoMatch or ErrFull. A call that fails returns a *RunError. Test it against ErrNeverStarted,
// ErrFailed and ErrOutcomeUnknown to find out whether the function ran. If ctx ended the call, the
// error also wraps context.DeadlineExceeded or the cause of the cancellation.
func (f Func[In, Out]) Call(ctx context.Context, c Caller, target Target, in In) (Out, error) {
	var zero Out
	t, err := f.Task(in)
	if err != nil {
		return zero, err
	}
	if err := checkAgent(c); err != nil {
		return zero, err
	}

	target = target.ForCall()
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

// ForCall is for scagent's own use. It returns t as a call treats it: Where without a number selects
// any one of the matching workers.
func (t Target) ForCall() Target {
	if t.Where != "" && t.N == 0 && t.Percent == 0 && len(t.On) == 0 {
		t.N = 1
	}
	return t
}

// errNoAgent is returned if Call or Enqueue is given a nil agent.
var errNoAgent = rejection("the agent is nil; note: a shipped function has no agent, so it can't call other functions")

func checkAgent(a any) error {
	v := reflect.ValueOf(a)
	isNilPointer := v.Kind() == reflect.Pointer && v.IsNil()
	if a == nil || isNilPointer {
		return errNoAgent
	}
	return nil
}
