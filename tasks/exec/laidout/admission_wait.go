package laidout

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/fallback"
	"github.com/scagent/scagent/tasks/store/budget"
)

// An attempt waits in Admit. If it waits for disk space, it is postponed, so that other tasks can use
// its slots. It stays in Admit and keeps its inputs cached, or they would count as free space. When
// it fits, the gate calls it back: the runner returns, gets new slots, and calls Admit again, where
// the attempt has kept its place in line.

const (
	// reportDelay keeps short waits out of the status. They don't postpone an attempt either.
	reportDelay = 250 * time.Millisecond

	// maxReturnTime is how long later attempts are held back for one that was called back. It usually
	// returns within milliseconds, but it may have to wait for a slot or for the path of its project.
	maxReturnTime = 5 * time.Second
)

var (
	// ErrPostponed tells the caller of Admit to return from its runner, see Request.MayPostpone.
	ErrPostponed = errors.New("the attempt was postponed until the disk has space")

	// ErrNoSpace is the result of an optional request that would have to wait for disk space.
	ErrNoSpace = errors.New("the directory does not fit on the disk")
)

// Admit waits until an attempt may have its directory, and returns a Pass that lasts until the
// attempt of ctx ends. The caller must call Filled once it has written the inputs, and must return
// or abandon Pass.Dir. The Pass is nil if the inputs are small or c is nil.
//
// Sizes are only estimates, so they can delay an attempt but never reject it. An attempt is
// admitted regardless of space if no other attempt has a pass, or if it uses no slot. An optional
// request gets ErrNoSpace instead of waiting for space.
func (c *Cache) Admit(ctx context.Context, r Request) (*Pass, error) {
	if c == nil || r.weight() < minWeight {
		return nil, nil
	}

	g := &c.gate
	w := g.enter(r)
	err := w.await(ctx)

	if errors.Is(err, ErrPostponed) {
		return nil, err
	}
	if wasWaiting := g.withdraw(w); wasWaiting {
		return nil, err
	}
	budget.ReleaseAtEnd(ctx, w.pass.end)

	for _, d := range w.evicted {
		d.drop(fallback.DirNoSpace, nil)
	}

	if r.Plan != nil {
		if w.pass.Dir == nil {
			w.pass.Dir = c.addDir(r.Job, r.Plan)
		}
		c.prepare(w.pass.Dir, w.last, r.Job, r.Plan)
	}
	return w.pass, nil
}

// enter adds a request to the end of the queue. An attempt that was postponed gets its earlier
// place back.
func (g *gate) enter(r Request) *waiter {
	w := &waiter{Request: r, admitted: make(chan struct{})}
	w.sharedWeight = sync.OnceValue(func() int64 { return r.Plan.sharedWeight() })
	w.pass = &Pass{gate: g, job: r.Job, owner: attemptID{r.Attempt.ID, r.Attempt.N}, bytes: r.weight()}

	g.mu.Lock()
	defer g.unlock()

	g.copiesLocked(r.Job).requests++

	if i := g.indexLocked(w.pass.owner); i >= 0 && g.waiting[i].isPostponed {
		earlier := g.waiting[i]
		w.pass.order = earlier.pass.order
		w.timesPassed = earlier.timesPassed
		g.waiting[i] = w
		g.releaseLocked(earlier.Job)
	} else {
		g.arrivals++
		w.pass.order = g.arrivals
		g.waiting = append(g.waiting, w)
	}

	g.reviewLocked()
	return w
}

// await blocks until w is admitted, and then returns nil. If the wait is long, it reports the
// reason to the attempt's master.
func (w *waiter) await(ctx context.Context) error {
	select {
	case <-w.admitted: // the usual case needs no timer
		return nil
	default:
	}

	ticker := time.NewTicker(reportDelay)
	defer ticker.Stop()

	if w.Attempt.Waiting != nil {
		defer w.Attempt.Waiting("")
	}

	for {
		select {
		case <-w.admitted:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-ticker.C:
		}

		reason, isPostponed := w.check()
		switch {
		case reason == waitsForSpace && w.IsOptional:
			return ErrNoSpace
		case isPostponed:
			return w.awaitWithoutSlots(ctx)
		case w.Attempt.Waiting != nil:
			w.Attempt.Waiting(reason)
		}
	}
}

// check returns why w waits. It marks w as postponed if the reason is disk space and the request allows that.
func (w *waiter) check() (reason string, isPostponed bool) {
	g := w.pass.gate
	g.mu.Lock()
	defer g.mu.Unlock()

	w.isPostponed = w.reason == waitsForSpace && w.MayPostpone && !w.IsOptional
	return w.reason, w.isPostponed
}

// awaitWithoutSlots gives up the attempt's slots and waits until the gate calls w back or ctx ends.
// It always returns ErrPostponed.
func (w *waiter) awaitWithoutSlots(ctx context.Context) error {
	w.Attempt.Postpone(&tasks.Postponement{
		Step:     waitsForSpace,
		Ready:    w.admitted,
		End:      func() { w.pass.gate.withdraw(w) },
		ForSpace: true,
	})

	select {
	case <-w.admitted:
	case <-ctx.Done():
	}
	return ErrPostponed
}

// withdraw removes w from the queue, and reports whether it was still waiting.
func (g *gate) withdraw(w *waiter) (wasWaiting bool) {
	g.mu.Lock()
	defer g.unlock()

	i := slices.Index(g.waiting, w)
	if i < 0 {
		return false
	}

	g.waiting = slices.Delete(g.waiting, i, i+1)
	g.releaseLocked(w.Job)
	g.reviewLocked()
	return true
}
