package js

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"reflect"
	"runtime/debug"
	"slices"

	"github.com/dop251/goja"
	"github.com/dop251/goja/parser"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/runner/js/internal/child"
)

// MaxCalls is how deep a script's calls may nest. The time to unwind calls that pass
// through the engine (map, replace, getters) grows with the square of their depth,
// and is some tenths of a second for MaxCalls.
const MaxCalls = 2048

// eval evaluates a script, which was compiled to p, until it has ended or ctx ends. Output is dropped where a
// writer is nil, and errors of Write are ignored.
//
// eval sets Code, Text, Value and Encoding of the outcome. The code is OK, Failed, BadInput, or Panic
// for a defect of the engine. If ctx has ended, it is Timeout or Cancelled, even if the script has a
// result.
func eval(ctx context.Context, p *Program, s *child.Script, stdout, stderr io.Writer) (out tasks.Outcome) {
	if ctx.Err() != nil {
		return stopped(ctx)
	}

	e := newEvaluation(p, s.Seed, stdout, stderr)
	defer context.AfterFunc(ctx, func() { e.rt.Interrupt(context.Cause(ctx)) })() // a late interrupt does no harm: no other script uses rt
	defer func() {
		if p := recover(); p != nil { // a panic in the engine or in a writer
			out = panicked(p, e.stderr)
		}
	}()

	value, err := e.run(p, s.Args)
	switch {
	case ctx.Err() != nil:
		return stopped(ctx)
	case err != nil:
		return e.failure(err)
	}
	return tasks.Outcome{Value: value, Encoding: tasks.JSON}
}

// panicked returns the outcome of an evaluation that ended with the panic p. It writes the stack
// to standard error.
func panicked(p any, stderr io.Writer) tasks.Outcome {
	out := tasks.Outcome{Code: tasks.Panic, Text: oneLine(fmt.Sprint("panic: ", p))}
	if stderr != nil {
		fmt.Fprintf(stderr, "%s\n\n%s", out.Text, debug.Stack())
	}
	return out
}

// stopped returns the outcome of an evaluation whose context has ended.
func stopped(ctx context.Context) tasks.Outcome { return process.Failure(ctx, ctx.Err()) }

// evaluation is the state of one call of eval. Only its goroutine uses it.
type evaluation struct {
	rt             *goja.Runtime
	shift          int // copied from Program.shift
	stdout, stderr io.Writer

	rejected   map[*goja.Promise]int // rejections without a handler, with their order
	rejections int                   // the number of rejections so far
}

func newEvaluation(p *Program, seed [2]uint64, stdout, stderr io.Writer) *evaluation {
	e := &evaluation{
		rt:     goja.New(),
		shift:  p.shift,
		stdout: cmp.Or(stdout, io.Discard),
		stderr: cmp.Or(stderr, io.Discard),

		rejected: map[*goja.Promise]int{},
	}

	e.rt.SetMaxCallStackSize(MaxCalls)
	e.rt.SetParserOptions(parser.WithDisableSourceMaps)
	e.rt.SetRandSource(rand.New(rand.NewPCG(seed[0], seed[1])).Float64)
	e.rt.SetPromiseRejectionTracker(e.track)
	e.defineConsole()
	return e
}

// run returns the result as JSON.
func (e *evaluation) run(p *Program, list []json.RawMessage) ([]byte, error) {
	args, err := e.arguments(list)
	if err != nil {
		return nil, err
	}

	v, err := e.rt.RunProgram(p.code)
	if err != nil {
		return nil, err
	}
	if f, ok := goja.AssertFunction(v); ok {
		if v, err = f(goja.Undefined(), args...); err != nil {
			return nil, err
		}
	} else if len(args) > 0 {
		return nil, process.BadInput("the script is %s, not a function, so it can't take arguments", kindOf(v))
	}

	if v, err = e.await(v); err != nil {
		return nil, err
	}
	if err := e.unhandled(); err != nil {
		return nil, err
	}

	var value []byte
	err = e.try(func() (err error) {
		value, err = encodeResult(e.rt, v)
		return err
	})
	return value, err
}

// arguments decodes the arguments. It must run before the script, which can replace
// JSON.parse.
func (e *evaluation) arguments(list []json.RawMessage) ([]goja.Value, error) {
	if len(list) == 0 {
		return nil, nil
	}

	parse, _ := goja.AssertFunction(e.rt.Get("JSON").ToObject(e.rt).Get("parse"))
	args := make([]goja.Value, len(list))
	for i, text := range list {
		if !json.Valid(text) {
			return nil, process.BadInput("argument %d of %d is not JSON", i+1, len(list))
		}
		v, err := parse(goja.Undefined(), e.rt.ToValue(string(text)))
		if err != nil {
			return nil, process.BadInput("argument %d of %d: %v", i+1, len(list), err)
		}
		args[i] = v
	}
	return args, nil
}

var promiseType = reflect.TypeFor[*goja.Promise]()

// await returns the result of a promise, or v itself if it isn't one. The engine has already run
// all pending jobs, so a promise that hasn't settled is an error.
func (e *evaluation) await(v goja.Value) (goja.Value, error) {
	o, ok := v.(*goja.Object)
	if !ok || o.ExportType() != promiseType {
		return v, nil
	}

	p := o.Export().(*goja.Promise)
	switch p.State() {
	case goja.PromiseStateFulfilled:
		return p.Result(), nil
	case goja.PromiseStateRejected:
		return nil, &rejection{reason: p.Result()}
	}
	return nil, errors.New("the returned Promise will never settle: nothing is left to run")
}

// track records rejected promises until they are handled.
func (e *evaluation) track(p *goja.Promise, op goja.PromiseRejectionOperation) {
	if op == goja.PromiseRejectionHandle {
		delete(e.rejected, p)
		return
	}
	e.rejections++
	e.rejected[p] = e.rejections
}

// unhandled returns an error for the first rejection without a handler.
func (e *evaluation) unhandled() error {
	if len(e.rejected) == 0 {
		return nil
	}

	byOrder := func(p, q *goja.Promise) int { return e.rejected[p] - e.rejected[q] }
	first := slices.MinFunc(slices.Collect(maps.Keys(e.rejected)), byOrder)
	return &rejection{reason: first.Result(), unhandled: true}
}

// try calls f, which may run code of the script, and returns its exception as an error.
func (e *evaluation) try(f func() error) (err error) {
	defer func() {
		switch p := recover().(type) {
		case nil:
		case *goja.InterruptedError, *goja.StackOverflowError:
			err = p.(error)
		default:
			panic(p)
		}
	}()
	if ex := e.rt.Try(func() { err = f() }); ex != nil {
		return ex
	}
	return err
}

// failure returns the outcome of an evaluation that ended with err.
func (e *evaluation) failure(err error) tasks.Outcome {
	if bad, ok := err.(*process.Error); ok {
		return tasks.Outcome{Code: bad.Code, Text: oneLine(bad.Text)}
	}

	line, stack := e.describe(err)
	if stack != "" {
		io.WriteString(e.stderr, stack)
	}
	return tasks.Outcome{Code: tasks.Failed, Text: line}
}
