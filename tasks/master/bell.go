package master

import (
	"context"
	"math"
	"time"
)

// bell wakes callers of waitLocked. Master.mu guards it.
type bell struct{ c chan struct{} }

func (b *bell) ring() {
	if b.c != nil {
		close(b.c)
		b.c = nil
	}
}

// waitLocked releases the lock until b rings, for a limited time. It returns an error if ctx has ended or the Master
// is closed.
func (m *Master) waitLocked(ctx context.Context, b *bell, atMost time.Duration) error {
	if m.closed {
		return ErrClosed
	}

	if b.c == nil {
		b.c = make(chan struct{})
	}
	rung := b.c

	m.mu.Unlock()
	defer m.mu.Lock()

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

// forever is the limit of a wait that has none.
const forever = time.Duration(math.MaxInt64)
