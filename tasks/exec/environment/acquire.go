package environment

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/dircache"
)

// acquire returns a ready entry for an attempt, and builds it if necessary. The caller releases it.
func (c *Cache) acquire(ctx context.Context, a *tasks.Attempt, r *recipe) (*entry, error) {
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

// setupTimeout returns the time limit of the setup of an attempt. 0: none.
func setupTimeout(a *tasks.Attempt) time.Duration { return cmp.Or(a.SetupTimeout, a.Timeout) }

// maySucceedAfter reports whether r deserves a build of its own after that of another attempt has failed.
func (r *recipe) maySucceedAfter(err error, starterLeft bool) bool {
	var built *buildError
	if errors.As(err, &built) && !maps.Equal(built.secrets, r.attempt.Task.SecretEnv) {
		return true // the token of the other attempt may have expired
	}

	var failed *failure
	if errors.As(err, &failed) {
		return dircache.Outlasts(r.attempt.Timeout, failed.timeout)
	}
	return starterLeft // the inputs may have gone with the task that brought them
}

// explain returns the error of an attempt that has got no entry. The first such attempt receives the output of the build.
func explain(a *tasks.Attempt, err error) error {
	var failed *buildError
	switch {
	case errors.As(err, &failed):
		failed.showOutput(a)
		return failed.error
	case errors.Is(err, dircache.ErrTimeout):
		return timedOut(setupTimeout(a), "")
	case dircache.IsFull(err):
		return errDiskFull
	}
	return err
}
