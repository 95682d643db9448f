package worker

import (
	"io"
	"time"

	"github.com/scagent/scagent/tasks/wire"
)

// This file decides how long an at-most-once attempt runs without a link.

// keysState is the state of the stream that carries the keys of a terminal. It has a connection of its own, which
// outlasts a silence, and ends with the master's agent.
type keysState uint8

const (
	keysUnused keysState = iota // the program has not started, or has ended
	keysOpen
	keysEnded
)

// leaseLocked returns the lease of an at-most-once attempt.
func (w *Worker) leaseLocked(a *attempt) time.Duration {
	if w.cfg.FixedLease || !a.masterMayReturnLocked() {
		return w.cfg.Lease
	}
	return max(w.cfg.Lease, a.terms.Lease)
}

// masterMayReturnLocked reports whether the master may still want the orphan a. Only a detached attempt outlasts the
// master's agent.
func (a *attempt) masterMayReturnLocked() bool {
	switch {
	case a.isDetached():
		return true
	case a.keys == keysUnused:
		return a.fellSilent
	}
	return a.keys == keysOpen
}

// watchKeys returns a reader of the stream that keeps a.keys up to date.
func (a *attempt) watchKeys(stream io.ReadCloser) io.ReadCloser {
	a.w.mu.Lock()
	defer a.w.mu.Unlock()

	a.keys = keysOpen
	return keysReader{stream, a}
}

// endKeys records the first end of the stream. A hang-up shortens the lease, because the program may ignore it.
func (a *attempt) endKeys(state keysState) {
	a.w.mu.Lock()
	defer a.w.mu.Unlock()

	if a.keys != keysOpen {
		return
	}
	a.keys = state

	isOrphan := a.link == nil && a.phase == wire.Running
	if isOrphan && !a.masterMayReturnLocked() {
		a.w.expireLocked(a)
	}
}

type keysReader struct {
	stream io.ReadCloser
	a      *attempt
}

func (r keysReader) Read(p []byte) (int, error) {
	n, err := r.stream.Read(p)
	if err != nil {
		r.a.endKeys(keysEnded)
	}
	return n, err
}

func (r keysReader) Close() error {
	r.a.endKeys(keysUnused)
	return r.stream.Close()
}
