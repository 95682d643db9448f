package worker

import (
	"bytes"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks/internal/notfound"
	"github.com/scagent/scagent/tasks/wire"
)

// maxPiece is the maximum number of output bytes in one frame.
const maxPiece = 32 << 10

// maxUnacknowledged is the amount of output in memory at which writers block instead of using the
// overflow. It is reached only if a master reconnects several times without reading anything.
const maxUnacknowledged = 8 << 20

// output sends the output of an attempt to its master. A writer blocks once a full window of bytes
// is unacknowledged, so a slow reader delays only this attempt. Unacknowledged bytes are kept, and
// are sent again on a new link unless the master has received them. A nil *output stands for an
// attempt that has written nothing.
//
// A durable attempt, whose task the master has stored on disk, also keeps the acknowledged bytes in
// case the master restarts. The older bytes are in its spool file:
//
//	0           keptFrom     written
//	|--- spool ---|--- kept ---|--- overflow ---|
//
// A detached attempt doesn't wait for a disconnected master, or for a replay of old output, as long
// as its spool has space. After that, it writes to its overflow if there is no link.
type output struct {
	complaints notfound.Scanner // finds "not found" errors in stderr; has its own lock

	key    wire.Key  // constant
	spools *spoolDir // constant; nil if the output is never spooled

	spilling sync.Mutex // held during spill, and locked before mu

	// sending is held while pieces are sent, which keeps them in order. It is locked before
	// mu, and held over a send that can block. So it is a channel: waiting for a mutex would stop
	// the clock of a simulation.
	sending chan struct{}

	// mu guards the fields below.
	mu        sync.Mutex
	changed   sync.Cond
	link      *wire.Link // nil while the master is disconnected
	spool     *spool     // nil if there is no output before keptFrom, or it is gone
	loaded    []piece    // the block of the spool that is being sent
	kept      []piece    // the output that is in memory, in order
	buffer    []byte     // the memory of kept once there is a spool; nil if a reader may still use it
	overflow  *overflow  // empty while there is a link; nil unless the attempt is detached
	keepsAll  bool       // output is kept even after it is acknowledged
	replaying bool       // send is working through a backlog on a new link, as the window allows
	blocked   bool       // the piece before offset next is still being written to link
	window    uint64     // between wire.Window and wire.MaxWindow; see Widen
	keptFrom  uint64     // offset of the first byte in kept
	taken     uint64     // bytes that the master has acknowledged
	next      uint64     // offset of the first byte that was not passed to link; at least taken
	written   uint64     // offset just past the last byte in kept
	byStream  [3]int64   // bytes written
	writtenAt time.Time  // time of the last write; zero after the replay of a checkpoint
	before    uint64     // value of taken at the last call of stalled
	discarded bool       // all output is discarded; writes succeed
	hasLoss   bool       // some bytes were discarded before they were sent

	// These fields tell AwaitOutput whether output may still be waiting in the program's pipes.
	writeBegan [3]time.Time // by stream; zero between writes
	delayedAt  time.Time    // the end of the last delayed write
}

// piece is a chunk of standard output or standard error. It is stored in outcome records, as
// msgpack.
type piece struct {
	Stream wire.Stream
	B      []byte

	// Dropped is nonzero if a gap precedes this piece. It is the total number of bytes dropped from
	// the stream so far.
	Dropped int64 `codec:",omitempty"`

	offset uint64 // position of B in the combined output; not set in an overflow or a record
}

func (p *piece) end() uint64 { return p.offset + uint64(len(p.B)) }

// trim drops the bytes before an offset inside p.
func (p *piece) trim(offset uint64) {
	p.B = p.B[offset-p.offset:]
	p.offset = offset
}

func newOutput(k wire.Key, l *wire.Link, discarded bool) *output {
	o := &output{key: k, sending: make(chan struct{}, 1), link: l, window: wire.Window, discarded: discarded}
	o.changed.L = &o.mu
	return o
}

// restoredOutput returns the output in the record of an attempt that has ended.
func restoredOutput(k wire.Key, rec *outcomeRecord, spools *spoolDir) *output {
	o := newOutput(k, nil, false)
	o.spools = spools
	o.spool = spools.restore(rec.Spool)
	o.keepsAll = true

	o.keptFrom = rec.From
	o.written = rec.From
	for _, p := range rec.Output {
		o.keepLocked(p)
	}
	return o
}

// record adds the output to the record of an attempt that has ended.
func (o *output) record(rec *outcomeRecord) {
	if o == nil {
		return
	}

	o.mu.Lock()
	o.keepOverflowLocked()
	rec.From = o.keptFrom
	rec.Output = o.shareKeptLocked()
	sp := o.spool
	o.mu.Unlock()

	if sp == nil {
		return
	}
	rec.Spool = sp.name

	// Sync the spool only if the result can't be sent at once.
	if !o.sent() {
		sp.sync()
	}
}

// sent reports whether all output has been acknowledged or passed to the current link. It is also
// true if there is no output.
func (o *output) sent() bool {
	if o == nil {
		return true
	}
	o.mu.Lock()
	defer o.mu.Unlock()

	allPassed := o.link != nil && o.next == o.written && !o.blocked
	return o.taken == o.written || allPassed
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
func (o *output) mustWaitLocked() bool {
	return o.fullLocked() && !o.mayRunAheadLocked() && !o.mayOverflowLocked()
}

// fullLocked reports whether the window is full.
func (o *output) fullLocked() bool { return o.written-o.taken >= o.window }

// mayRunAheadLocked reports whether a writer may exceed the window, because the extra output can go
// to the spool.
func (o *output) mayRunAheadLocked() bool {
	isDetached := o.overflow != nil
	return isDetached && o.keepsAll && (o.link == nil || o.replaying)
}

func (o *output) mayOverflowLocked() bool {
	return o.overflow != nil && o.link == nil && o.keptBytesLocked() < maxUnacknowledged
}

func (o *output) keptBytesLocked() int { return int(o.written - o.keptFrom) }

func (o *output) keepLocked(p piece) {
	p.offset = o.written
	o.kept = append(o.kept, p)
	o.written = p.end()
}

// keepCopyLocked adds a copy of b to o.kept. Output that goes to a spool passes through one buffer,
// which spill empties, so that it causes no garbage.
func (o *output) keepCopyLocked(s wire.Stream, b []byte) {
	if o.spool == nil || !o.keepsAll {
		o.keepLocked(piece{Stream: s, B: bytes.Clone(b)})
		return
	}

	if o.buffer == nil {
		o.buffer = make([]byte, 0, wire.Window)
	}
	at := len(o.buffer)
	o.buffer = append(o.buffer, b...)
	o.keepLocked(piece{Stream: s, B: o.buffer[at:]})
}

// shareKeptLocked returns the pieces in o.kept, and makes sure that they are never overwritten.
func (o *output) shareKeptLocked() []piece {
	o.buffer = nil
	return slices.Clone(o.kept)
}

// keepOverflowLocked moves the overflow into o.kept, so that it gets sent. That exceeds the window,
// so the attempt then waits until the master has caught up.
func (o *output) keepOverflowLocked() {
	if o.overflow == nil {
		return
	}

	for _, p := range o.overflow.take() {
		o.keepLocked(p.piece)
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

// write adds p to stream s, and returns when all of it has been sent or buffered. It never fails.
func (o *output) write(s wire.Stream, p []byte) (int, error) {
	o.beginWrite(s)
	defer o.endWrite(s)

	n := len(p)
	for len(p) > 0 {
		kept := o.put(s, p)
		p = p[kept:]
		if kept == 0 {
			o.spill()
		}

		for more := true; more && !o.isReplaying(); {
			more = o.sendNext()
		}
	}
	return n, nil
}

// put waits for space in the window, buffers as much of p as fits, and returns the number of bytes
// taken. It returns 0 if the caller must call spill first.
func (o *output) put(s wire.Stream, p []byte) int {
	o.mu.Lock()
	defer o.mu.Unlock()

	for !o.discarded && o.mustWaitLocked() {
		o.changed.Wait()
	}

	if o.discarded {
		o.hasLoss = true
		o.byStream[s] += int64(len(p))
		return len(p)
	}

	n := min(len(p), maxPiece)
	if o.keepsAll {
		n = min(n, wire.Window-o.keptBytesLocked())
	}

	// A late acknowledgement may open the window, but nothing must overtake the overflow.
	overflows := o.fullLocked() || o.overflow != nil && !o.overflow.isEmpty()

	switch {
	case n == 0:
	case o.mayRunAheadLocked():
		o.keepCopyLocked(s, p[:n])
	case overflows:
		o.overflow.add(s, o.byStream[s], p[:n])
	default:
		n = min(n, int(o.window-(o.written-o.taken)))
		o.keepCopyLocked(s, p[:n])
	}

	o.byStream[s] += int64(n)
	return n
}

// send passes all remaining output to the link. It returns early if there is no link.
func (o *output) send() {
	if o == nil {
		return
	}

	for more := true; more; {
		o.awaitCredit()
		more = o.sendNext()
	}
}

// sendNext sends at most one piece. It returns false if there was none to send, or no link.
func (o *output) sendNext() (more bool) {
	o.sending <- struct{}{}
	defer func() { <-o.sending }()

	o.load()

	o.mu.Lock()
	l := o.link
	if l == nil || o.next == o.written {
		o.mu.Unlock()
		return false
	}

	p, _ := o.nextPieceLocked() // empty if it was dropped from memory since load
	if o.replaying {
		p.B = p.B[:min(len(p.B), o.creditLocked())]
	}
	o.advanceLocked(o.next + uint64(len(p.B)))
	o.blocked = true
	o.mu.Unlock()

	if p.Dropped > 0 {
		l.SendDropped(o.key, p.Stream, p.Dropped) // after an error, the next call fails too
	}
	if err := l.SendOutput(o.key, p.Stream, p.B); err != nil {
		o.detach(l) // it is down; resume sends the piece again
	}

	o.mu.Lock()
	defer o.mu.Unlock()
	o.blocked = false
	return true
}

// nextPieceLocked returns the piece that begins at next, if it is in memory.
func (o *output) nextPieceLocked() (p piece, found bool) {
	pieces := o.kept
	if o.next < o.keptFrom {
		pieces = o.loaded
	}

	i := sort.Search(len(pieces), func(i int) bool { return pieces[i].end() > o.next })
	if i == len(pieces) || pieces[i].offset > o.next {
		return piece{}, false
	}

	p = pieces[i]
	p.trim(o.next)
	return p, true
}

// advanceLocked sets the offset of the next byte to send. A replay ends with the last byte.
func (o *output) advanceLocked(next uint64) {
	o.next = next
	if o.replaying && next == o.written {
		o.replaying = false
		o.loaded = nil
		o.changed.Broadcast()
	}
}

// grant records that the master has acknowledged n more bytes.
func (o *output) grant(n int) {
	if o == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.acknowledgeLocked(o.taken + uint64(n))
	o.changed.Broadcast()
}

// acknowledgeLocked records that the master has acknowledged the output before an offset.
func (o *output) acknowledgeLocked(to uint64) {
	o.taken = min(to, o.next)

	// A spool that has stopped growing is useless once there is a gap after it.
	if !o.keepsAll && o.taken >= o.keptFrom {
		o.removeSpoolLocked()
		o.dropKeptLocked(o.taken)
	}
}

// dropKeptLocked drops the output before an offset from memory.
func (o *output) dropKeptLocked(to uint64) {
	for len(o.kept) > 0 && o.kept[0].end() <= to {
		o.kept[0] = piece{}
		o.kept = o.kept[1:]
	}

	if len(o.kept) > 0 {
		o.kept[0].trim(to)
	}
	o.keptFrom = to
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
		o.replaying = false
		o.loaded = nil
		o.changed.Broadcast() // a detached attempt may continue now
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
	return o.nearestLocked(received)
}

// nearestLocked returns the position closest to offset from which all later output is still
// available.
func (o *output) nearestLocked(offset uint64) uint64 {
	if o.spool == nil {
		offset = max(offset, o.keptFrom)
	}
	return min(offset, o.written)
}

// resume switches the output to the new link l. h says how much output the master has, and is zero
// if the master didn't list the attempt when it reconnected. The caller must call send afterwards.
func (o *output) resume(l *wire.Link, h wire.Held) {
	if o == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()

	o.link = l
	o.window = wire.Window // the master may have restarted
	o.keepOverflowLocked()

	// A master doesn't acknowledge output of an attempt that it didn't list, so a replay would
	// never end.
	isNamed := h.Key == o.key
	if !isNamed {
		h.Received = o.keptFrom
	}

	o.next = o.nearestLocked(h.Received)
	o.acknowledgeLocked(o.nearestLocked(h.Taken))
	o.replaying = isNamed && o.spool != nil && o.next < o.written
	o.changed.Broadcast()
}

// discard discards the output that is kept, and all that is written from now on.
func (o *output) discard() {
	if o == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.discardLocked()
}

func (o *output) discardLocked() {
	if o.next < o.written || o.overflow != nil && !o.overflow.isEmpty() {
		o.hasLoss = true
	}

	o.discarded = true
	o.keepsAll = false
	o.overflow = nil

	o.advanceLocked(o.written)
	o.acknowledgeLocked(o.written)
	o.changed.Broadcast()
}
