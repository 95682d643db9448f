package shipped

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"os"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/children"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/runner/function"
)

// argument is the only argument of a process that a worker has started.
const argument = "__scagent_shipped"

// request is the input of a call. It is encoded as an array, which is faster than a map, so new
// fields must be added at the end.
type request struct {
	_struct                struct{} `codec:",toarray"` //lint:ignore U1000 the encoder reads the tag
	Function               string
	Packed                 []byte
	Args                   []json.RawMessage
	Metadata, Env          map[string]string
	Task, Run              []byte
	Attempt                uint32
	Node, Caller, CallerID string
	Timeout                time.Duration // the time remaining; 0 means no timeout
	IsLast                 bool
}

// packRequest returns the input of the call for an attempt.
func packRequest(ctx context.Context, a *execution.Attempt) ([]byte, error) {
	packed, err := function.Packed(ctx, a)
	if err != nil {
		return nil, err
	}

	args, err := function.JSONArgs(ctx, a)
	if err != nil {
		return nil, err
	}

	r := &request{
		Function: a.Task.Name,
		Packed:   packed,
		Args:     args,
		Metadata: a.Task.Metadata,
		Env:      a.Env,
		Task:     a.ID[:],
		Run:      a.Run[:],
		Attempt:  a.N,
		IsLast:   a.IsLast,
		Node:     a.Node,
		Caller:   a.Caller,
		CallerID: a.CallerID,
	}
	if deadline, ok := ctx.Deadline(); ok {
		r.Timeout = max(1, time.Until(deadline))
	}
	return tasks.Pack(r)
}

// task returns the part of the task that the function needs.
func (r *request) task() *tasks.Task {
	return &tasks.Task{
		Kind:     tasks.Function,
		Name:     r.Function,
		Args:     r.Args,
		Metadata: r.Metadata,
		Added:    tasks.Added{Packed: r.Packed, FileValue: true},
	}
}

// Serve runs the functions for the worker that has started this process, and then ends the process. In any other process
// it returns at once.
func Serve(functions *function.Registry) {
	if len(os.Args) != 2 || os.Args[1] != argument {
		return
	}

	in, out, err := takeStreams()
	if err != nil {
		fmt.Fprintln(os.Stderr, "the program cannot serve its functions:", err)
		os.Exit(2)
	}
	children.Serve(in, out, handler{functions}.call)
}

// handler makes the calls of a process.
type handler struct{ functions *function.Registry }

// call calls the function of a request.
func (h handler) call(ctx context.Context, input []byte, stdout, stderr io.Writer) children.Result {
	var r request
	if err := tasks.Unpack(input, &r); err != nil {
		return children.Result{Code: tasks.BadInput, Text: err.Error()}
	}

	if r.Timeout != 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, r.Timeout, &tasks.StopError{Reason: tasks.StopTimeout, After: r.Timeout})
		defer cancel()
	}
	for name, value := range r.Env {
		if ofHost, isSet := os.LookupEnv(name); isSet {
			defer os.Setenv(name, ofHost)
		} else {
			defer os.Unsetenv(name)
		}
		os.Setenv(name, value)
	}

	logger := slog.New(slog.NewJSONHandler(stdout, &slog.HandlerOptions{Level: slog.LevelDebug}))
	o := h.functions.Run(ctx, &execution.Attempt{
		Task:     r.task(),
		ID:       tasks.ID(r.Task),
		Run:      tasks.ID(r.Run),
		N:        r.Attempt,
		IsLast:   r.IsLast,
		Node:     r.Node,
		Caller:   r.Caller,
		CallerID: r.CallerID,
		Logger:   logger,
		Stderr:   stderr,
	})
	return children.Result{
		Code:     o.Code,
		Final:    o.Fault == tasks.FaultFinal,
		Text:     o.Text,
		Value:    o.Value,
		Encoding: o.Encoding,
	}
}
