package worker

import (
	"time"

	"github.com/scagent/scagent/tasks/wire"
)

// isDetached reports whether a belongs to a detached job, so that it runs to completion even
// without its master.
func (a *attempt) isDetached() bool { return a.terms.Detached || a.wasDetached.Load() }

// Detach turns an attempt into a detached one, which continues without its master. It implements
// wire.DetachHandler.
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

// allowOverflow lets the program keep writing output while its master is disconnected.
func (o *output) allowOverflow() {
	o.mu.Lock()
	defer o.mu.Unlock()

	if o.overflow == nil && !o.discarded {
		o.overflow = &overflow{}
	}
}
