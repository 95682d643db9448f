package worker

import (
	"time"

	"github.com/scagent/scagent/tasks/wire"
)

// isDetached reports whether a runs to its end without the master.
func (a *attempt) isDetached() bool { return a.terms.Detached || a.wasDetached.Load() }

// Detach implements wire.DetachHandler.
func (w *Worker) Detach(l *wire.Link, k wire.Key, lease time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()

	a := w.attemptOfLocked(l, k)
	if a == nil || a.isDetached() {
		return
	}

	a.wasDetached.Store(true)
	a.terms.Lease = lease
	if o := a.out.Load(); o != nil {
		o.allowOverflow()
	}
}

// allowOverflow lets the program write on while it has no link.
func (o *output) allowOverflow() {
	o.mu.Lock()
	defer o.mu.Unlock()

	if o.overflow == nil && !o.discarded {
		o.overflow = &overflow{}
	}
}
