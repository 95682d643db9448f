package tasks

import (
	"context"
	"encoding/json"
	"fmt"
)

// MaxValueBytes is the largest size of a function's encoded arguments, or of its encoded result, that
// travels inside messages. Larger ones travel as files, up to MaxLargeValueBytes.
const (
	MaxValueBytes      = 512 << 10
	MaxLargeValueBytes = 1 << 30
)

// Handler runs a function on a worker. enc is the encoding of args and of the returned value.
type Handler func(ctx context.Context, a *Attempt, args []byte, enc Encoding) (value []byte, err error)

// Registered is a function with its name, for Agent.Handle. NewFunc makes one.
type Registered interface {
	FuncName() string
	Handler() Handler
}

// Func is a Go function that can be called on other nodes. Calls from Go encode In and Out as Pack
// does. Calls from the command line and the API encode them as encoding/json does.
type Func[In, Out any] struct {
	name    string
	fn      func(context.Context, In) (Out, error)
	options *CallOptions // nil: the defaults
}

// NewFunc names a function. Nodes that run it pass it to Agent.Handle before they
// start. Nodes that only call it do not, and may pass a nil fn. The prefix
// "scagent." is reserved for functions of the agent.
func NewFunc[In, Out any](name string, fn func(context.Context, In) (Out, error)) Func[In, Out] {
	return Func[In, Out]{name: name, fn: fn}
}

// FuncName returns the name.
func (f Func[In, Out]) FuncName() string { return f.name }

// Task returns the task that calls the function with the argument in. It can be
// submitted to any target.
func (f Func[In, Out]) Task(in In) (Task, error) {
	b, err := Pack(in)
	if err != nil {
		return Task{}, fmt.Errorf("%w: arguments of %s: %w", ErrBadTask, f.name, err)
	}
	return Task{
		Kind:      Function,
		Name:      f.name,
		Packed:    b,
		FileValue: true,
		Ship:      f.options.platform(),
	}, nil
}

// Result returns the function's result from the result of its task.
func (f Func[In, Out]) Result(r *Result) (Out, error) {
	var out Out
	if err := r.Err(); err != nil {
		return out, err
	}

	value, err := r.value()
	switch {
	case err != nil || r.Encoding == NoValue:
	case r.Encoding == JSON:
		err = json.Unmarshal(value, &out)
	default:
		err = Unpack(value, &out)
	}

	if err != nil {
		return out, fmt.Errorf("result of %s: %w", f.name, err)
	}
	return out, nil
}

// Handler returns the Handler that runs the function; nil if there is no Go function.
func (f Func[In, Out]) Handler() Handler {
	if f.fn == nil {
		return nil
	}
	return func(ctx context.Context, a *Attempt, args []byte, enc Encoding) ([]byte, error) {
		var in In
		if err := decodeArgs(args, enc, &in); err != nil {
			return nil, &BadArgsError{Err: fmt.Errorf("arguments of %s: %w", f.name, err)}
		}

		if a != nil {
			ctx = withInfo(ctx, a)
		}
		out, err := f.fn(ctx, in)
		if err != nil {
			return nil, err
		}

		if enc == JSON {
			return json.Marshal(out)
		}
		return Pack(out)
	}
}

// BadArgsError says that the arguments do not fit the function. The function did not run.
type BadArgsError struct{ Err error }

func (e *BadArgsError) Error() string { return e.Err.Error() }
func (e *BadArgsError) Unwrap() error { return e.Err }

// decodeArgs decodes msgpack, or a JSON list of arguments, into in. The list has at most one
// argument. An empty list leaves *in unchanged.
func decodeArgs(b []byte, enc Encoding, in any) error {
	if enc != JSON {
		return Unpack(b, in)
	}

	var args []json.RawMessage
	if len(b) > 0 {
		if err := json.Unmarshal(b, &args); err != nil {
			return err
		}
	}

	switch len(args) {
	case 0:
		return nil
	case 1:
		return json.Unmarshal(args[0], in)
	}
	return fmt.Errorf("expected one argument, got %d; hint: put them in a list or an object", len(args))
}
