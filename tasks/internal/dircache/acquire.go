package dircache

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
)

var (
	// ErrTimeout means that the caller waited longer than its Request.Timeout for a build that
	// another request started.
	ErrTimeout = errors.New("timed out")
	// ErrDamaged says that a held entry has lost files. The next Acquire replaces it.
	ErrDamaged = errors.New("files were deleted from the cache")

	// errAgain says that the caller must look for an entry again.
	errAgain = errors.New("look again")
)

// Request asks for an entry. Only Key and Build are required.
type Request struct {
	// Key identifies the files. It consists of letters and digits.
	Key string
	// Label is the display name of a new entry. It becomes budget.Entry.Label.
	Label string
	// Exclusive asks for an entry that no other caller holds. It must be the same in all requests
	// for a key.
	Exclusive bool

	// IsStale reports whether a ready entry must be replaced. It is not called for an entry whose
	// build the caller has waited for, and it must not release the hold. If it is nil, no entry is
	// stale.
	IsStale func(*Hold) bool

	// Build fills a new entry. It may outlive the call to Acquire, and may be run again in an empty
	// directory. Its context carries the values of the caller's context.
	Build func(context.Context, *Build) error
	// Timeout is the time limit that the Build function applies to itself, or 0 for none. If the
	// caller joins a build with a longer limit, it stops waiting after Timeout and gets ErrTimeout.
	Timeout time.Duration
	// Retries decides whether this request tries again after waiting for another request's build
	// that failed with err. starterLeft is true if that other caller had stopped waiting. If
	// Retries is nil, both callers get the error.
	Retries func(err error, starterLeft bool) bool

	// Report is called with each step (Build.SetStep) of the build that the caller is waiting for.
	Report func(step string)
	// NewShared creates the value that Build.Shared returns, for each build that this request
	// starts. It must not call the cache.
	NewShared func() any
	// Join is called with a build's shared value when the caller starts waiting for that build. The
	// returned function is called when the wait ends.
	Join func(shared any) (leave func())
	// Kill lets the caller force the end of a build that it has stopped and is still waiting for.
	// When Kill fires, Build.Killed is closed.
	Kill <-chan struct{}
}

// Acquire returns a hold on a ready entry, and builds the entry if necessary.
func (c *Cache) Acquire(ctx context.Context, r *Request) (*Hold, error) {
	c.loaded.Do(c.load)

	for ctx.Err() == nil {
		var err error
		e, b := c.join(ctx, r)
		hold := &Hold{ctx: ctx, cache: c, entry: e}
		if b == nil {
			err = c.check(r, hold)
		} else {
			err = c.await(ctx, r, b)
		}

		if err == nil {
			return hold, nil
		}
		if err != errAgain {
			return nil, err
		}
	}
	return nil, context.Cause(ctx)
}

// join counts the caller as a user of an entry. If the entry is not ready, join returns its build too.
func (c *Cache) join(ctx context.Context, r *Request) (*entry, *Build) {
	c.mu.Lock()
	defer c.mu.Unlock()

	e := c.chooseLocked(r)
	if e == nil {
		e = c.addLocked(r.Key, r.Label)
		c.startLocked(ctx, e, r)
	}

	e.users++
	e.used = time.Now()
	if e.state == ready {
		e.occupied = r.Exclusive
		c.stats.Hits++
	}
	return e, e.build
}

// chooseLocked returns an entry to use or to wait for, or nil if a new one must be built.
func (c *Cache) chooseLocked(r *Request) *entry {
	entries := c.entries[r.Key]
	isFree := func(e *entry) bool { return e.state == ready && !e.occupied }
	if i := slices.IndexFunc(entries, isFree); i >= 0 {
		return entries[i]
	}

	hasSucceeded := slices.ContainsFunc(entries, func(e *entry) bool { return e.state == ready })
	isWanted := func(e *entry) bool { return e.state == building && !e.build.abandoned }
	if i := slices.IndexFunc(entries, isWanted); i >= 0 && !hasSucceeded {
		return entries[i]
	}
	return nil
}

// check verifies that a ready entry is still usable. If it has lost files or is stale, check drops
// the entry and returns errAgain.
func (c *Cache) check(r *Request, hold *Hold) error {
	e := hold.entry
	usable := c.isIntact(e)
	if usable && r.IsStale != nil {
		usable = !r.IsStale(hold)
	}
	if usable {
		return nil
	}

	c.drop(e)
	c.release(e)
	return errAgain
}

// await waits for a build that the caller has joined. After an error, the caller is not a user of the entry any more.
func (c *Cache) await(ctx context.Context, r *Request, b *Build) error {
	if r.Join != nil {
		leave := r.Join(b.shared)
		defer leave()
	}

	var timeUp <-chan time.Time
	if Outlasts(b.request.Timeout, r.Timeout) {
		timeUp = time.After(r.Timeout)
	}

	for {
		step, changed := b.currentStep()
		if step != "" && r.Report != nil {
			r.Report(step)
		}

		select {
		case <-changed:
		case <-b.done:
			return c.takeResult(r, b)
		case <-timeUp:
			c.leave(r, b)
			return ErrTimeout
		case <-ctx.Done():
			c.leave(r, b)
			return context.Cause(ctx)
		}
	}
}

// Outlasts reports whether the time limit a is longer than b, where 0 means no limit.
func Outlasts(a, b time.Duration) bool { return b > 0 && (a == 0 || a > b) }

// takeResult returns the outcome of a finished build for the request r: nil, the build's error, or
// errAgain if the caller must look for another entry.
func (c *Cache) takeResult(r *Request, b *Build) error {
	c.mu.Lock()
	wasOccupied := b.entry.occupied
	b.entry.occupied = r.Exclusive
	starterLeft := b.starterLeft
	c.mu.Unlock()

	if b.err == nil && wasOccupied {
		c.release(b.entry)
		return errAgain
	}

	failedForAnother := b.err != nil && b.request != r
	if failedForAnother && r.Retries != nil && r.Retries(b.err, starterLeft) {
		return errAgain
	}
	return b.err
}

// leave ends a caller's wait for a build. The last caller stops the build and waits for it to end,
// so that a build never runs without a task's slot.
func (c *Cache) leave(r *Request, b *Build) {
	c.mu.Lock()
	b.starterLeft = b.starterLeft || b.request == r
	if b.entry.users > 1 {
		b.entry.users--
		c.mu.Unlock()
		return
	}
	b.abandoned = true
	c.mu.Unlock()

	b.stop(&tasks.StopError{Reason: tasks.StopCancel})
	select {
	case <-b.done:
	case <-r.Kill:
		close(b.killed)
		<-b.done
	}

	if b.err == nil {
		c.release(b.entry)
	}
}
