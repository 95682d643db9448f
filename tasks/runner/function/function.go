package function

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// MaxTextBytes bounds the text of an error in an Outcome.
const MaxTextBytes = 4 << 10

const maxNameBytes = 128

var goodName = text.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_./-]*$`) // the length is checked separately: {0,127} takes milliseconds to compile

// Registry holds functions by name and runs them. It is safe for concurrent use.
// Functions can be added at any time.
type Registry struct {
	Middleware []tasks.Middleware // outermost first; must not change after the first Run
	funcs      sync.Map           // a Handler for each name
	faults     faultLog
}

// NewRegistry returns a Registry with the functions that every agent has.
func NewRegistry() *Registry {
	r := &Registry{}
	r.funcs.Store(Noop, noop)
	r.funcs.Store(Echo, echo)
	return r
}

// Register adds a function. Its name must have 1 to 128 letters, digits and
// _ . / -, and begin with a letter, a digit or _. It must be unused, and must not begin with
// "scagent.".
func (r *Registry) Register(f tasks.Registered) error {
	if f == nil {
		return errors.New("function: got nil; hint: create a function with tasks.NewFunc")
	}

	name := f.FuncName()
	h := f.Handler()
	switch {
	case name == "":
		return errors.New("function: the name is empty")
	case strings.HasPrefix(name, ownPrefix):
		return fmt.Errorf("function %.80q: names that begin with %q are reserved for the agent; hint: choose another name", name, ownPrefix)
	case len(name) > maxNameBytes || !goodName.MatchString(name):
		return fmt.Errorf("function %.80q: expected up to 128 letters, digits and _ . / -, starting with a letter, a digit or _", name)
	case h == nil:
		return fmt.Errorf("function %q has no implementation; hint: pass nil to tasks.NewFunc only in programs that call the function but don't run it", name)
	}

	if _, exists := r.funcs.LoadOrStore(name, h); exists {
		return fmt.Errorf("function %q is already registered", name)
	}
	return nil
}

// Names returns the names of all functions, sorted.
func (r *Registry) Names() (names []string) {
	for name := range r.funcs.Range {
		names = append(names, name.(string))
	}
	slices.Sort(names)
	return names
}

// Run calls the function that the task names. It returns when the function has returned.
func (r *Registry) Run(ctx context.Context, a *execution.Attempt) (out tasks.Outcome) {
	defer func() {
		if out.Text != "" {
			out.Text = phrase.OneLine(out.Text, MaxTextBytes)
		}
	}()

	t := a.Task
	h, ok := r.funcs.Load(t.Name)
	if !ok {
		return tasks.Outcome{
			Code:  tasks.NoFunction,
			Fault: tasks.FaultStart,
			Text:  fmt.Sprintf("no function %.80q is registered on this worker", t.Name),
		}
	}
	if ctx.Err() != nil {
		return stopped(ctx, nil)
	}

	args, enc, err := Arguments(ctx, a)
	if err != nil {
		return process.Failure(ctx, err)
	}

	handler := h.(Handler)
	if IsUsers(t.Name) {
		ctx = newCallContext(ctx, a)
		for _, m := range slices.Backward(r.Middleware) {
			handler = around(m, handler)
		}
	}

	defer r.faults.watchTimeout(a)()

	value, err, panicked := r.call(ctx, a, handler, args, enc)
	switch {
	case panicked:
		return tasks.Outcome{Code: tasks.Panic, Text: err.Error()}
	case ctx.Err() != nil:
		return stopped(ctx, err)
	case err != nil:
		return tasks.FailureOf(err)
	case len(value) > tasks.MaxLargeValueBytes:
		return tasks.Outcome{
			Code: tasks.Failed,
			Text: fmt.Sprintf("the result of %s is too large: %d bytes, and the limit is %d; hint: return less data, or write it to a file", t.Name, len(value), tasks.MaxLargeValueBytes),
		}
	case len(value) > 0:
		return tasks.Outcome{Value: value, Encoding: enc}
	}
	return tasks.Outcome{}
}

// call calls h. If h panics, call returns the panic as err, logs it, and writes the stack to the
// attempt's standard error.
func (r *Registry) call(ctx context.Context, a *execution.Attempt, h Handler, args []byte, enc tasks.Encoding) (value []byte, err error, panicked bool) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v", p)
			panicked = true
			r.faults.panicked(a, p)
			if a.Stderr != nil {
				fmt.Fprintf(a.Stderr, "%v\n\n%s", err, debug.Stack()) // fails if nobody reads the output
			}
		}
	}()
	value, err = h(ctx, args, enc)
	return value, err, false
}

// stopped returns the outcome for a function whose ctx has ended. err is the function's error,
// which is appended to the text unless it only repeats why ctx ended.
func stopped(ctx context.Context, err error) tasks.Outcome {
	out := process.Failure(ctx, ctx.Err())
	if err != nil && !errors.Is(err, ctx.Err()) && !errors.Is(err, context.Cause(ctx)) {
		out.Text += ": " + err.Error()
	}
	return out
}
