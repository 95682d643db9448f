package tasks

import (
	"context"
	"errors"
	"log/slog"
	"maps"

	"github.com/scagent/scagent/tasks/internal/gocall"
)

// Info describes the call that a function is serving. Get it with FromContext.
type Info struct {
	Function string // the function's name
	// Task and Run are the IDs of the task and of its job.
	Task, Run        ID
	Attempt          uint32 // the number of this attempt, from 1
	Node             string // the name of the node that runs the function
	Caller, CallerID string // the name and ID of the task's master: its submitter, or the keepers if they store the job
	// Logger writes to the log of the agent that runs the function, and adds the task, the attempt
	// and the caller to each record.
	Logger *slog.Logger

	// LastAttempt is true if the call has no retries left (see CallOptions.Retry). An earlier attempt
	// can end the call too, with NoRetry. IsFinalFailure covers both cases.
	LastAttempt bool
}

// FromContext returns the Info for the context that a worker has passed to a function. For any
// other context, as in a unit test of the function, it returns an Info that is zero except for
// Logger, which is slog's default logger.
func FromContext(ctx context.Context) Info {
	i, ok := ctx.Value(gocall.InfoKey{}).(Info)
	if i.Logger == nil {
		i.Logger = slog.Default()
	}

	if ok {
		i.Logger = i.Logger.With("task", i.Task.String(), "attempt", i.Attempt, "caller", i.Caller)
	}
	return i
}

// IsFinalFailure reports whether err makes the call that ctx belongs to fail for good, because it has
// no retries left or err rules out a retry. Middleware can use it to raise an alert only once. It
// returns false if err is nil, if the call was cancelled, or if its worker is stopping.
func IsFinalFailure(ctx context.Context, err error) bool {
	if err == nil {
		return false
	}

	stop, isStopped := errors.AsType[*StopError](context.Cause(ctx))
	if isStopped && stop.Reason != StopTimeout {
		return false
	}

	i, _ := ctx.Value(gocall.InfoKey{}).(Info)
	return i.LastAttempt || FailureOf(err).Fault == FaultFinal
}

type metadataKey struct{}

// Metadata keys for the W3C trace context; see WithMetadata. Tasks that run as processes get the
// values in the environment variables TRACEPARENT and TRACESTATE.
const (
	TraceParent = "traceparent"
	TraceState  = "tracestate"
)

// WithMetadata returns a copy of ctx with the entries of more added to its metadata. Calls, jobs
// and submissions made with that context send the metadata to the worker, where the function reads
// it with Metadata. It is also passed on to any calls that the function makes with its own context.
func WithMetadata(ctx context.Context, more map[string]string) context.Context {
	if len(more) == 0 {
		return ctx
	}

	all := map[string]string{}
	maps.Copy(all, Metadata(ctx))
	maps.Copy(all, more)
	return context.WithValue(ctx, metadataKey{}, all)
}

// Metadata returns the metadata of ctx (see WithMetadata), or nil if there is none. The caller must
// not modify the map.
func Metadata(ctx context.Context) map[string]string {
	m, _ := ctx.Value(metadataKey{}).(map[string]string)
	return m
}

// Middleware wraps each attempt of a registered function on the worker, for example to add logging
// or tracing. Install it with Agent.Use.
//
// It must call next at most once, with ctx or a context derived from it. The error that it returns
// is the one that the caller gets. Use FromContext and Metadata to learn about the call.
type Middleware func(ctx context.Context, next func(context.Context) error) error
