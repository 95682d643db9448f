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

// forever is the limit of a wait that has none.
const forever = time.Duration(math.MaxInt64)

// bell wakes goroutines that wait. Master.mu guards it.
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

// sleep returns when rung is closed, the time is over, or the Master is closed. rung may be nil. The error is that of ctx.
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

// pause is what an operation must wait for before its next step.
type pause struct {
	wait      func(context.Context) error // runs without the lock
	endLocked func()                      // runs after that, also after an error; may be nil
}

// pauseLocked returns a pause until b rings, for a limited time.
func (m *Master) pauseLocked(b *bell, atMost time.Duration) *pause {
	rung := b.listen()
	return &pause{wait: func(ctx context.Context) error { return m.sleep(ctx, rung, atMost) }}
}

// stepwise runs an operation that may have to wait. It calls stepLocked until that returns no pause, or a pause fails.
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
	// smallMaster is the number of tasks and workers up to which each event is checked.
	smallMaster = 64
	// checkedPerEvent is how many tasks and workers of a larger master are checked for one event, on average.
	checkedPerEvent = 4
)

var checksEnabled atomic.Bool

// EnableChecks makes each Master that is created afterwards verify its state after events, and panic if that is
// inconsistent. It is for tests and simulations.
func EnableChecks() { checksEnabled.Store(true) }

// checkedMutex is the lock of a Master. Its release ends an event: other goroutines see the state from then on.
type checkedMutex struct {
	sync.Mutex
	checked *Master // nil: checks are off
	skips   int     // events until the next check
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
		// The caller may be a handler that recovers, or may wait for the lock in a deferred call.
		go panic(fmt.Sprintf("master: %v\n\nafter this event:\n%s", err, debug.Stack()))
		select {}
	}

	if size := len(m.tasks) + len(m.roster.workers); size > smallMaster {
		mu.skips = size / checkedPerEvent
	}
}
