package worker

import (
	"fmt"
	"slices"

	"github.com/scagent/scagent/tasks/wire"
)

// This file moves output from memory to the spool, and reads it back for a master that lacks it.

// spill moves the pieces in memory to the spool once they amount to wire.Window bytes. If that
// fails, o stops keeping acknowledged output.
func (o *output) spill() {
	o.spilling.Lock()
	defer o.spilling.Unlock()

	o.mu.Lock()
	if !o.keepsAll || o.keptBytesLocked() < wire.Window {
		o.mu.Unlock()
		return
	}
	if o.spool == nil {
		o.spool = newSpool(o.spools)
	}
	sp := o.spool
	pieces := slices.Clone(o.kept)
	o.mu.Unlock()

	err := sp.append(pieces)

	o.mu.Lock()
	defer o.mu.Unlock()

	switch {
	case o.spool != sp: // it was removed meanwhile
	case err != nil:
		o.spools.log.Warn("worker: further output is not spooled, and an outage of the master may cut it",
			"task", o.key.Task, "attempt", o.key.N, "cause", err)
		o.keepsAll = false
		o.acknowledgeLocked(o.taken)
	default:
		o.dropKeptLocked(o.written)
		o.buffer = o.buffer[:0]
		if o.blocked { // the link hasn't copied a piece of the buffer yet
			o.buffer = nil
		}
	}
}

// load reads the block with the next byte to send, if that byte is only in the spool.
func (o *output) load() {
	o.mu.Lock()
	l := o.link
	sp := o.spool
	next := o.next
	_, inMemory := o.nextPieceLocked()
	needed := l != nil && next < o.keptFrom && !inMemory
	o.mu.Unlock()

	if !needed {
		return
	}
	pieces, err := sp.read(next)

	o.mu.Lock()
	o.loaded = pieces
	lost := err != nil && !o.discarded
	if lost {
		o.removeSpoolLocked()
	}
	o.mu.Unlock()

	// Close the link, because only the reply to a reattach can tell the master that the output
	// continues at a later offset.
	if lost {
		o.spools.log.Warn("worker: spooled output is lost", "task", o.key.Task, "attempt", o.key.N, "cause", err)
		l.Close(fmt.Errorf("read spooled output: %w", err))
		o.detach(l)
	}
}

// isReplaying reports whether the master has reconnected and is still catching up on earlier
// output.
func (o *output) isReplaying() bool {
	if o == nil {
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.replaying
}

// awaitCredit waits while a replay has filled the window.
func (o *output) awaitCredit() {
	o.mu.Lock()
	defer o.mu.Unlock()

	for o.replaying && o.creditLocked() == 0 {
		o.changed.Wait()
	}
}

// creditLocked returns how many more bytes fit into the window.
func (o *output) creditLocked() int { return int(o.window - min(o.window, o.next-o.taken)) }

// removeSpoolLocked deletes the spool, so that only the output in memory remains.
func (o *output) removeSpoolLocked() {
	o.spool.remove()
	o.spool = nil
	o.loaded = nil
	o.buffer = nil
	o.keepsAll = false
}

// leaveSpool discards the output but leaves its spool file on disk, for the worker to use after a
// restart.
func (o *output) leaveSpool() {
	if o == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()

	o.spool = nil
	o.discardLocked()
}
