package worker

import (
	"io"
	"time"

	"github.com/scagent/scagent/tasks/wire"
)

// This file decides how long an at-most-once attempt runs without a link.

// keysState is the state of the stream that carries a terminal's keystrokes. The stream has its own
// connection, which survives while the master is silent but ends when the master's agent exits.
type keysState uint8

const (
	keysUnused keysState = iota // the program has not started, or has ended
	keysOpen
	keysEnded
)

// leaseLocked returns how long the at-most-once attempt a may keep running without a link to its
// master.
func (w *Worker) leaseLocked(a *attempt) time.Duration {
	if w.cfg.FixedLease || !a.masterMayReturnLocked() {
		return w.cfg.Lease
	}
	return max(w.cfg.Lease, a.terms.Lease)
}

// masterMayReturnLocked reports whether the disconnected master of a may come back and still want
// it. Only a detached attempt survives the exit of the master's agent.
func (a *attempt) masterMayReturnLocked() bool {
	switch {
	case a.isDetached():
		return true
	case a.keys == keysUnused:
		return a.fellSilent
	}
	return a.keys == keysOpen
}

// watchKeys wraps a terminal's input stream in a reader that keeps a.keys up to date.
func (a *attempt) watchKeys(stream io.ReadCloser) io.ReadCloser {
	a.w.mu.Lock()
	defer a.w.mu.Unlock()

	a.keys = keysOpen
	return keysReader{stream, a}
}

// endKeys records that the terminal's input stream has ended. Only the first call has an effect. A
// hang-up shortens the lease, because the program may ignore it.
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
