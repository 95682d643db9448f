package master

import (
	"context"
	"fmt"
	"math"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"
)

// A function whose name ends in Locked never releases the lock, so no other goroutine changes the state while it runs.
// The only exception is waitLocked, which only the function that has taken the lock may call.

// forever is the timeout for a wait without a time limit.
const forever = time.Duration(math.MaxInt64)

// bell wakes all goroutines that are waiting for an event, like a condition variable that works in
// a select. Master.mu guards it.
type bell struct{ c chan struct{} }

func (b *bell) ring() {
	if b.c != nil {
		close(b.c)
		b.c = nil
	}
}

// listen returns a channel that is closed when b rings next.
func (b *bell) listen() <-chan struct{} {
	if b.c == nil {
		b.c = make(chan struct{})
	}
	return b.c
}

// sleep waits until rung is closed, atMost has passed, the Master is closed or ctx ends. rung may
// be nil. It only returns an error if ctx has ended.
func (m *Master) sleep(ctx context.Context, rung <-chan struct{}, atMost time.Duration) error {
	var over <-chan time.Time
	if atMost != forever {
		over = time.After(atMost)
	}

	select {
	case <-rung:
	case <-over:
	case <-m.ctx.Done():
	case <-ctx.Done():
	}

	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return nil
}

// waitLocked releases the lock until b rings. It returns an error if ctx has ended or the Master is closed.
func (m *Master) waitLocked(ctx context.Context, b *bell) error {
	if m.closed {
		return ErrClosed
	}

	rung := b.listen()
	m.mu.Unlock()
	defer m.mu.Lock()

	return m.sleep(ctx, rung, forever)
}

// pause lets a function that holds Master.mu ask its caller to wait without the lock, and then call
// it again. See stepwise.
type pause struct {
	wait      func(context.Context) error // runs without the lock
	endLocked func()                      // runs after wait, even if it failed; may be nil
}

// pauseLocked returns a pause that lasts until b rings, or for atMost.
func (m *Master) pauseLocked(b *bell, atMost time.Duration) *pause {
	rung := b.listen()
	return &pause{wait: func(ctx context.Context) error { return m.sleep(ctx, rung, atMost) }}
}

// stepwise runs an operation that may have to wait. It calls stepLocked under the lock, and waits
// without the lock for any pause that it returns. It repeats this until stepLocked returns no
// pause, or a pause fails.
func (m *Master) stepwise(ctx context.Context, stepLocked func() (*pause, error)) error {
	m.mu.Lock()
	defer m.scheduleAndUnlock()

	for {
		p, err := stepLocked()
		if p == nil {
			return err
		}

		m.scheduleAndUnlock()
		err = p.wait(ctx)
		m.mu.Lock()

		if p.endLocked != nil {
			p.endLocked()
		}
		if err != nil {
			return err
		}
	}
}

const (
	// smallMaster is the number of tasks and workers up to which the invariants are checked on
	// every unlock.
	smallMaster = 64
	// checkedPerEvent is the average number of tasks and workers that a larger master checks per
	// unlock.
	checkedPerEvent = 4
)

var checksEnabled atomic.Bool

// EnableChecks makes each Master that is created afterwards verify its state after events, and panic if that is
// inconsistent. It is for tests and simulations.
func EnableChecks() { checksEnabled.Store(true) }

// checkedMutex is the lock of a Master. If checks are enabled, Unlock verifies the Master's
// invariants before other goroutines can see its state.
type checkedMutex struct {
	sync.Mutex
	checked *Master // nil if checks are disabled
	skips   int     // unlocks until the next check
}

func (mu *checkedMutex) Unlock() {
	if mu.checked != nil {
		mu.checkIfDue()
	}
	mu.Mutex.Unlock()
}

func (mu *checkedMutex) checkIfDue() {
	if mu.skips > 0 {
		mu.skips--
		return
	}

	m := mu.checked
	if err := m.checkLocked(); err != nil {
		// Panic in a new goroutine, because the caller may be a handler that recovers, or may wait
		// for the lock in a deferred call.
		go panic(fmt.Sprintf("master: %v\n\nafter this event:\n%s", err, debug.Stack()))
		select {}
	}

	if size := len(m.tasks) + len(m.roster.workers); size > smallMaster {
		mu.skips = size / checkedPerEvent
	}
}
