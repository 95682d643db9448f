package worker

import (
	"bytes"
	"slices"
	"sync"

	"github.com/scagent/scagent/tasks/wire"
)

// maxPiece is the most output in one frame.
const maxPiece = 32 << 10

// maxUnacknowledged is the amount of unacknowledged output from which nothing more is spooled. A master reaches it only if
// it returns several times, and reads nothing.
const maxUnacknowledged = 8 << 20

// output sends the output of an attempt to its master. When wire.Window bytes are
// unacknowledged, a writer waits for the master, so a slow reader delays only this attempt.
// Unacknowledged bytes are kept. They are sent again on a new link, except those that the master
// has received. A nil output is that of an attempt that has written nothing.
//
// A detached attempt does not wait for a master without a link, and writes to its spool instead.
type output struct {
	key wire.Key // constant

	// sending is held while pieces are sent, which keeps them in order. It is locked before
	// mu, and held over a send that can block. So it is a channel: waiting for a mutex would stop
	// the clock of a simulation.
	sending chan struct{}

	// mu guards the fields below.
	mu        sync.Mutex
	changed   sync.Cond
	link      *wire.Link // nil: there is none
	kept      []piece    // written and not acknowledged, in order
	spool     *spool     // follows kept, and is empty while there is a link; nil unless the attempt is detached
	next      int        // index in kept of the first piece that was not passed to link
	blocked   bool       // the piece before next waits for room on link
	taken     uint64     // bytes that the master has acknowledged
	written   uint64     // bytes written; kept has the last written-taken of them
	byStream  [3]int64   // bytes written
	before    uint64     // value of taken at the last call of stalled
	discarded bool       // all output is discarded; writes succeed
}

// piece is part of a stream. Records of outcomes have it in msgpack.
type piece struct {
	Stream wire.Stream
	B      []byte

	// Dropped is not 0 if a gap precedes the piece. It is the sum of all gaps in the stream so far.
	Dropped int64 `codec:",omitempty"`
}

func newOutput(k wire.Key, l *wire.Link, discarded bool) *output {
	o := &output{key: k, sending: make(chan struct{}, 1), link: l, discarded: discarded}
	o.changed.L = &o.mu
	return o
}

// restoredOutput returns the output of an attempt that has ended, from an offset on.
func restoredOutput(k wire.Key, from uint64, pieces []piece) *output {
	o := newOutput(k, nil, false)
	o.taken = from
	o.written = from
	o.kept = pieces
	for _, p := range pieces {
		o.written += uint64(len(p.B))
	}
	return o
}

// record returns the unacknowledged output, and the offset at which it begins. The attempt has ended.
func (o *output) record() (from uint64, pieces []piece) {
	if o == nil {
		return 0, nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()

	o.unspoolLocked()
	return o.taken, slices.Clone(o.kept)
}

// sent reports whether all output is on its way on a link, or there is none.
func (o *output) sent() bool {
	if o == nil {
		return true
	}
	o.mu.Lock()
	defer o.mu.Unlock()

	allPassed := o.link != nil && o.next >= len(o.kept) && !o.blocked
	return len(o.kept) == 0 || allPassed
}

// stalled reports whether a writer must wait and the master has acknowledged nothing since the
// last call.
func (o *output) stalled() bool {
	if o == nil {
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()

	before := o.before
	o.before = o.taken
	return o.mustWaitLocked() && o.taken == before
}

// mustWaitLocked reports whether a writer must wait for an acknowledgement.
func (o *output) mustWaitLocked() bool { return o.fullLocked() && !o.maySpoolLocked() }

// fullLocked reports whether the window is full.
func (o *output) fullLocked() bool { return o.written-o.taken >= wire.Window }

func (o *output) maySpoolLocked() bool {
	return o.spool != nil && o.link == nil && o.written-o.taken < maxUnacknowledged
}

// unspoolLocked moves the spool to the pieces that are sent. They exceed the window, so the attempt then waits until the
// master has caught up. The outcome does not wait for that.
func (o *output) unspoolLocked() {
	if o.spool == nil {
		return
	}

	for _, p := range o.spool.take() {
		o.kept = append(o.kept, p.piece)
		o.written += uint64(len(p.B))
	}
}

func (o *output) totals() (stdout, stderr int64) {
	if o == nil {
		return 0, 0
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.byStream[wire.Stdout], o.byStream[wire.Stderr]
}

// write returns when all of p is on its way. It never fails.
func (o *output) write(s wire.Stream, p []byte) (int, error) {
	n := len(p)
	for len(p) > 0 {
		kept := o.put(s, p)
		p = p[kept:]
		o.send()
	}
	return n, nil
}

// put waits for room in the window, and keeps as much of p as fits.
func (o *output) put(s wire.Stream, p []byte) int {
	o.mu.Lock()
	defer o.mu.Unlock()

	for !o.discarded && o.mustWaitLocked() {
		o.changed.Wait()
	}

	if o.discarded {
		o.byStream[s] += int64(len(p))
		return len(p)
	}

	// A late acknowledgement may open the window, but nothing must overtake the spool.
	if o.fullLocked() || o.spool != nil && !o.spool.isEmpty() {
		n := min(len(p), maxPiece)
		o.spool.add(s, o.byStream[s], p[:n])
		o.byStream[s] += int64(n)
		return n
	}

	n := min(len(p), maxPiece, int(wire.Window-(o.written-o.taken)))
	o.kept = append(o.kept, piece{Stream: s, B: bytes.Clone(p[:n])})
	o.written += uint64(n)
	o.byStream[s] += int64(n)
	return n
}

// send sends the pieces that were not sent yet, if there is a link.
func (o *output) send() {
	if o == nil {
		return
	}

	o.sending <- struct{}{}
	defer func() { <-o.sending }()

	for {
		o.mu.Lock()
		o.blocked = o.link != nil && o.next < len(o.kept)
		if !o.blocked {
			o.mu.Unlock()
			return
		}

		l := o.link
		p := o.kept[o.next]
		o.next++
		o.mu.Unlock()

		if p.Dropped > 0 {
			l.SendDropped(o.key, p.Stream, p.Dropped) // after an error, the next call fails too
		}
		if err := l.SendOutput(o.key, p.Stream, p.B); err != nil {
			o.detach(l) // it is down; resume sends the piece again
		}
	}
}

// grant records that the master has acknowledged n more bytes.
func (o *output) grant(n int) {
	if o == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.advanceLocked(o.taken + uint64(n))
	o.changed.Broadcast()
}

// advanceLocked drops the output before an offset, which the master has acknowledged.
func (o *output) advanceLocked(to uint64) {
	to = min(to, o.written)
	for o.taken < to && len(o.kept) > 0 {
		p := &o.kept[0]
		n := min(uint64(len(p.B)), to-o.taken)
		o.taken += n
		p.B = p.B[n:]
		if len(p.B) > 0 {
			return
		}

		o.kept[0] = piece{}
		o.kept = o.kept[1:]
		o.next = max(0, o.next-1)
	}
}

// detach stops using l, which is down.
func (o *output) detach(l *wire.Link) {
	if o == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.link == l {
		o.link = nil
		o.changed.Broadcast() // a writer may spool now
	}
}

// from returns the offset of the first byte to send on a new link to a master that has received
// the given number of bytes.
func (o *output) from(received uint64) uint64 {
	if o == nil {
		return 0
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return min(max(received, o.taken), o.written)
}

// resume continues on l, whose master has received and acknowledged the given numbers of bytes.
// The caller must call send afterwards.
func (o *output) resume(l *wire.Link, received, taken uint64) {
	if o == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()

	o.link = l
	o.unspoolLocked()
	o.advanceLocked(taken)

	// The pieces that the master has received are not sent again.
	at := o.taken
	for o.next = 0; o.next < len(o.kept) && at < received; o.next++ {
		p := o.kept[o.next]
		if n := received - at; n < uint64(len(p.B)) { // the master has part of this piece
			o.kept = slices.Insert(o.kept, o.next+1, piece{Stream: p.Stream, B: p.B[n:]})
			o.kept[o.next].B = p.B[:n]
		}
		at += uint64(len(o.kept[o.next].B))
	}

	o.changed.Broadcast()
}

// discard discards the output that is kept, and all that is written from now on.
func (o *output) discard() {
	if o == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.discarded = true
	o.spool = nil
	o.kept = nil
	o.next = 0
	o.taken = o.written
	o.changed.Broadcast()
}
