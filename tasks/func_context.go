package tasks

import (
	"context"
	"log/slog"
	"maps"
)

// Info describes the attempt in which a function runs.
type Info struct {
	Function         string // its name
	Task, Run        ID
	Attempt          uint32 // its number, from 1
	Node             string // name of the node that runs it
	Caller, CallerID string // name and id of the node that submitted the task
	// Logger writes to the log of the agent that runs the function. Each line names the attempt.
	Logger *slog.Logger
}

type infoKey struct{}

func withInfo(ctx context.Context, a *Attempt) context.Context {
	i := Info{
		Task:     a.ID,
		Run:      a.Run,
		Attempt:  a.N,
		Node:     a.Node,
		Caller:   a.Caller,
		CallerID: a.CallerID,
		Logger:   a.Logger,
	}
	if a.Task != nil {
		i.Function = a.Task.Name
		if len(a.Task.Metadata) > 0 && Metadata(ctx) == nil { // otherwise a middleware has it, and may have changed it
			ctx = WithMetadata(ctx, a.Task.Metadata)
		}
	}

	return &infoContext{ctx, i}
}

// infoContext is context.WithValue for an Info, with one allocation in place of two.
type infoContext struct {
	context.Context
	info Info
}

func (c *infoContext) Value(key any) any {
	if key == (infoKey{}) {
		return c.info
	}
	return c.Context.Value(key)
}

// FromContext returns the Info for the context that a worker has passed to a function. For any other
// context, as in a test of the function, it returns a zero Info with the default logger.
func FromContext(ctx context.Context) Info {
	i, ok := ctx.Value(infoKey{}).(Info)
	if i.Logger == nil {
		i.Logger = slog.Default()
	}

	if ok {
		i.Logger = i.Logger.With("task", i.Task.String(), "attempt", i.Attempt, "caller", i.Caller)
	}
	return i
}

type metadataKey struct{}

// Keys of the metadata for the trace context of the W3C. Processes get their values as TRACEPARENT and TRACESTATE.
const (
	TraceParent = "traceparent"
	TraceState  = "tracestate"
)

// WithMetadata returns a context with more metadata. Calls, jobs and submissions with that context carry it to their
// workers. The context of the function has it there, so it goes on to the calls that the function makes.
func WithMetadata(ctx context.Context, more map[string]string) context.Context {
	if len(more) == 0 {
		return ctx
	}

	all := map[string]string{}
	maps.Copy(all, Metadata(ctx))
	maps.Copy(all, more)
	return context.WithValue(ctx, metadataKey{}, all)
}

// Metadata returns the metadata of a context, or nil. The caller must not change it.
func Metadata(ctx context.Context) map[string]string {
	m, _ := ctx.Value(metadataKey{}).(map[string]string)
	return m
}

// Middleware runs around a function, see Agent.Use. It calls next at most once, with ctx or a context made from it, and
// returns the error that the caller shall get. FromContext and Metadata describe the call.
type Middleware func(ctx context.Context, next func(context.Context) error) error

// Around returns h inside the middleware.
func (m Middleware) Around(h Handler) Handler {
	return func(ctx context.Context, a *Attempt, args []byte, enc Encoding) (value []byte, err error) {
		err = m(withInfo(ctx, a), func(ctx context.Context) (err error) {
			value, err = h(ctx, a, args, enc)
			return err
		})
		return value, err
	}
}
