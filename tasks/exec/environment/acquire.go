package environment

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"time"

	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/dircache"
)

// acquire returns a ready entry for an attempt, and builds it if necessary. The caller releases it.
func (c *Cache) acquire(ctx context.Context, a *execution.Attempt, r *recipe) (*entry, error) {
	key, err := c.key(ctx, r)
	if err != nil {
		return nil, err
	}

	hold, err := c.dirs.Acquire(ctx, &dircache.Request{
		Key:       key,
		Label:     r.label(),
		Exclusive: !r.shared,
		IsStale:   r.hasLostInterpreter,
		Build:     func(ctx context.Context, shared *dircache.Build) error { return c.build(ctx, shared, r) },
		Timeout:   r.attempt.Timeout,
		Retries:   r.maySucceedAfter,
		Report:    a.Preparing,
		NewShared: func() any { return newSetupLog() },
		Join:      func(log any) func() { return log.(*setupLog).showTo(a) },
		Kill:      a.Kill,
	})
	if err != nil {
		return nil, explain(a, err)
	}
	return &entry{layout: layout(hold.Dir()), hold: hold}, nil
}

// setupTimeout returns the time limit for an attempt's setup, or 0 if there is no limit.
func setupTimeout(a *execution.Attempt) time.Duration { return cmp.Or(a.SetupTimeout, a.Timeout) }

// maySucceedAfter reports whether r should try its own build after another attempt's build has
// failed with err. starterLeft is true if the attempt that started that build has gone.
func (r *recipe) maySucceedAfter(err error, starterLeft bool) bool {
	if built, ok := errors.AsType[*buildError](err); ok && !maps.Equal(built.secrets, r.attempt.Task.SecretEnv) {
		return true // the other attempt's token may have expired
	}

	if failed, ok := errors.AsType[*failure](err); ok {
		return dircache.Outlasts(r.attempt.Timeout, failed.timeout)
	}
	return starterLeft // the inputs may have disappeared with the task that supplied them
}

// explain converts an error from acquiring an entry into the error that the attempt reports. If the
// build failed, the first attempt to get here also receives the build's output.
func explain(a *execution.Attempt, err error) error {
	failed, buildFailed := errors.AsType[*buildError](err)
	switch {
	case buildFailed:
		failed.showOutput(a)
		return failed.error
	case errors.Is(err, dircache.ErrTimeout):
		return timedOut(setupTimeout(a), "")
	case dircache.IsFull(err):
		return errDiskFull
	}
	return err
}
