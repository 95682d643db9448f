package function

import (
	"context"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/gocall"
)

// Handler is the untyped form of a function, as tasks.Registered returns it.
type Handler = func(ctx context.Context, args []byte, enc tasks.Encoding) (value []byte, err error)

// around returns a Handler that runs h inside the middleware.
func around(m tasks.Middleware, h Handler) Handler {
	return func(ctx context.Context, args []byte, enc tasks.Encoding) (value []byte, err error) {
		err = m(ctx, func(ctx context.Context) (err error) {
			value, err = h(ctx, args, enc)
			return err
		})
		return value, err
	}
}

// callContext is the context of a user's function. It needs one allocation, where context.WithValue
// would need three.
type callContext struct {
	context.Context
	info    tasks.Info
	attempt *execution.Attempt
}

type attemptKey struct{}

func newCallContext(ctx context.Context, a *execution.Attempt) context.Context {
	info := tasks.Info{
		Function: a.Task.Name,
		Task:     a.ID,
		Run:      a.Run,
		Attempt:  a.N,
		Node:     a.Node,
		Caller:   a.Caller,
		CallerID: a.CallerID,
		Logger:   a.Logger,

		LastAttempt: a.IsLast,
	}
	return &callContext{tasks.WithMetadata(ctx, a.Task.Metadata), info, a}
}

func (c *callContext) Value(key any) any {
	switch key {
	case gocall.InfoKey{}:
		return c.info
	case attemptKey{}:
		return c.attempt
	}
	return c.Context.Value(key)
}

// AttemptOf returns the attempt that a Handler serves, which is valid until the Handler returns.
func AttemptOf(ctx context.Context) *execution.Attempt {
	a, _ := ctx.Value(attemptKey{}).(*execution.Attempt)
	return a
}
