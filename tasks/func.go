package tasks

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/scagent/scagent/tasks/internal/gocall"
)

// Size limits for a function's encoded argument, and for its encoded result.
const (
	// MaxValueBytes is the largest value that is sent inside a message. Larger values are
	// transferred as files, without any action by the caller.
	MaxValueBytes = 512 << 10
	// MaxLargeValueBytes is the largest value that a function can take or return, 1 GiB.
	MaxLargeValueBytes = 1 << 30
)

// Registered is a named function that Agent.Handle accepts. Every Func implements it, whatever its
// argument and result types.
type Registered interface {
	// FuncName returns the name by which other nodes call the function.
	FuncName() string
	// Handler returns the untyped form in which a worker runs the function, or nil if there is none.
	// enc is the encoding of both args and the returned value.
	Handler() func(ctx context.Context, args []byte, enc Encoding) (value []byte, err error)
}

// Func is a Go function that can be called on other nodes. Create one with NewFunc, and run it with
// Call or Enqueue.
//
// Call encodes In and Out as Pack does. Enqueue, the command line and the HTTP API encode them as
// encoding/json does.
type Func[In, Out any] struct {
	name    string
	fn      func(context.Context, In) (Out, error)
	options *CallOptions // set by With; nil means the defaults
}

// NewFunc gives fn a name by which it can be called across the pool. Programs that run the function
// pass the result to Agent.Handle before they start their agent. Programs that only call it don't
// register it, and may pass a nil fn.
//
// A name consists of up to 128 letters, digits and characters from "_./-", and begins with a
// letter, a digit or "_". The prefix "scagent." is reserved for the agent's own functions.
// Agent.Handle reports an invalid name.
func NewFunc[In, Out any](name string, fn func(context.Context, In) (Out, error)) Func[In, Out] {
	return Func[In, Out]{name: name, fn: fn}
}

// FuncName returns the name that was passed to NewFunc.
func (f Func[In, Out]) FuncName() string { return f.name }

// Task returns a task that calls the function with the argument in. Use it to add the call to a
// batch, or to submit it to several workers, and decode each result with Func.Result. The error
// wraps ErrBadTask if in can't be encoded.
func (f Func[In, Out]) Task(in In) (Task, error) {
	b, err := Pack(in)
	if err != nil {
		return Task{}, fmt.Errorf("%w: arguments of %s: %w", ErrBadTask, f.name, err)
	}
	return Task{
		Kind:  Function,
		Name:  f.name,
		Added: Added{Packed: b, FileValue: true, Ship: f.options.platform()},
	}, nil
}

// Result decodes the function's return value from the result of its task. If the task didn't
// succeed, it returns the *RunError from r.Err. It also returns an error if the value doesn't fit
// the type Out.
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

// Handler is for scagent's own use, and implements Registered. It returns code that decodes
// the argument, runs the function and encodes the result. It returns nil if NewFunc was given a nil
// function.
func (f Func[In, Out]) Handler() func(ctx context.Context, args []byte, enc Encoding) (value []byte, err error) {
	if f.fn == nil {
		return nil
	}
	return func(ctx context.Context, args []byte, enc Encoding) ([]byte, error) {
		var in In
		if err := decodeArgs(args, enc, &in); err != nil {
			return nil, &gocall.BadArgsError{Err: fmt.Errorf("arguments of %s: %w", f.name, err)}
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
