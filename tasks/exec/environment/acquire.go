package environment

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
)

// errAgain says that the attempt must look for an entry again.
var errAgain = errors.New("look again")

// acquire returns a ready entry for an attempt, and builds it if necessary. The caller releases it.
func (c *Cache) acquire(ctx context.Context, a *tasks.Attempt, r *recipe) (*entry, error) {
	key, err := c.key(ctx, r)
	if err != nil {
		return nil, err
	}

	for ctx.Err() == nil {
		e, b := c.join(key, r)
		if b == nil {
			err = c.check(e)
		} else {
			err = c.await(ctx, a, r, b)
		}

		if err == nil {
			return e, nil
		}
		if err != errAgain {
			return nil, err
		}
	}
	return nil, context.Cause(ctx)
}

// join counts the caller as a user of an entry. If the entry is not ready, join returns its build too.
func (c *Cache) join(key string, r *recipe) (*entry, *build) {
	c.mu.Lock()
	defer c.mu.Unlock()

	e := c.chooseLocked(key, r)
	if e == nil {
		e = c.addLocked(key)
		c.startLocked(e, r)
	}

	e.users++
	if e.state == ready {
		c.stats.Hits++
	}
	return e, e.build
}

// chooseLocked returns an entry to use or to wait for, or nil if a new one must be built.
func (c *Cache) chooseLocked(key string, r *recipe) *entry {
	entries := c.entries[key]
	isFree := func(e *entry) bool { return e.state == ready && (r.shared || e.users == 0) }
	if i := slices.IndexFunc(entries, isFree); i >= 0 {
		return entries[i]
	}

	hasSucceeded := slices.ContainsFunc(entries, func(e *entry) bool { return e.state == ready })
	isWanted := func(e *entry) bool { return e.state == building && e.users > 0 }
	if i := slices.IndexFunc(entries, isWanted); i >= 0 && !hasSucceeded {
		return entries[i]
	}
	return nil
}

// check returns errAgain, and drops the entry, if its files are gone.
func (c *Cache) check(e *entry) error {
	if exists := e.touch(); exists {
		return nil
	}

	c.mu.Lock()
	e.state = removing
	c.mu.Unlock()

	c.release(e)
	return errAgain
}

// release ends the use of an entry that was ready.
func (c *Cache) release(e *entry) {
	c.mu.Lock()
	e.users--
	e.used = time.Now()
	isDropped := e.state == removing && e.users == 0
	c.planTrimLocked()
	c.mu.Unlock()

	if isDropped {
		c.remove(e)
	}
}

// await waits for a build that the attempt has joined with the recipe r. After an error, the attempt is no
// user of the entry any more.
func (c *Cache) await(ctx context.Context, a *tasks.Attempt, r *recipe, b *build) error {
	var timeUp <-chan time.Time
	if outlasts(b.timeout, a.Timeout) {
		timeUp = time.After(a.Timeout)
	}

	for {
		step, changed := c.stepOf(b)
		a.Preparing(step)

		select {
		case <-changed:
		case <-b.done:
			return c.takeResult(a, r, b)
		case <-timeUp:
			c.leave(a, r, b)
			return timedOut(a.Timeout, "")
		case <-ctx.Done():
			c.leave(a, r, b)
			return context.Cause(ctx)
		}
	}
}

// outlasts reports whether the time limit a is longer than b. 0 is no limit.
func outlasts(a, b time.Duration) bool { return b > 0 && (a == 0 || a > b) }

// takeResult returns the result of a build that has ended, as await does.
func (c *Cache) takeResult(a *tasks.Attempt, r *recipe, b *build) error {
	c.mu.Lock()
	isFirst := !b.taken
	b.taken = true
	isOrphan := b.starterLeft

	if b.err == nil && !isFirst && !r.shared { // an entry without overlays serves one attempt
		b.entry.users--
		c.mu.Unlock()
		return errAgain
	}
	c.mu.Unlock()

	var failed *failure
	isSetup := errors.As(b.err, &failed)
	switch {
	case b.err == nil:
		return nil
	case isSetup && failed.timedOut && outlasts(a.Timeout, b.timeout):
		return errAgain
	case !isSetup && isOrphan: // the inputs may have gone with the task that brought them
		return errAgain
	}

	if isFirst && a.Stderr != nil {
		a.Stderr.Write(b.output.bytes()) // an error: nobody reads the output
	}
	return b.err
}

// leave ends the wait of an attempt. The last one stops the build and waits for its end, so that no setup
// runs without a slot.
func (c *Cache) leave(a *tasks.Attempt, r *recipe, b *build) {
	c.mu.Lock()
	b.entry.users--
	b.starterLeft = b.starterLeft || b.recipe == r
	isLast := b.entry.users == 0
	c.mu.Unlock()

	if !isLast {
		return
	}

	b.stop(&tasks.StopError{Reason: tasks.StopCancel})
	select {
	case <-b.done:
	case <-a.Kill:
		b.kill()
		<-b.done
	}
}
