package wire

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

const (
	maxControlBytes = 64 << 20  // the link closes if more bytes than this are pending, output included
	maxBulkBytes    = 256 << 10 // SendOutput waits while more bytes of output than this would be pending
)

// send queues the control frame that add appends.
func (l *Link) send(add func(control []byte) []byte) error {
	if err := l.beginSend(); err != nil {
		return err
	}
	l.control = add(l.control)
	return l.endSend()
}

// beginSend acquires mu, so that the caller can queue a frame. It returns an error, and does not hold mu,
// if the link is down.
func (l *Link) beginSend() error {
	l.mu.Lock()
	if err := l.err; err != nil {
		l.mu.Unlock()
		return err
	}
	return nil
}

// endSend releases mu after the caller has queued a frame, and has the frame written. It closes the
// link if too much is pending.
func (l *Link) endSend() error {
	l.traffic.framesOut.Add(1)
	tooMuch := len(l.control)+l.bulk.Len()+l.writing > maxControlBytes
	done := false
	if !tooMuch && l.mayWriteDirectlyLocked() {
		done = l.writeDirectlyLocked()
	}
	l.mu.Unlock()

	if done {
		return nil
	}
	if tooMuch {
		err := fmt.Errorf("connection to host %q: %w: %d MiB are waiting", l.peer.Name, ErrSlowPeer, maxControlBytes>>20)
		l.fail(err)
		return err
	}
	l.work.Signal()
	return nil
}

// SendOffer offers a task to the other node. It returns ErrFrameTooLarge for a spec that
// does not fit into a frame.
func (l *Link) SendOffer(o *Offer) error {
	if n := offerBytes + len(o.Spec); n > MaxFrameBytes {
		return fmt.Errorf("%w: an offer of %d bytes, at most %d", ErrFrameTooLarge, n, MaxFrameBytes)
	}
	return l.send(func(b []byte) []byte { return appendOffer(l.appendChangedTermsLocked(b, o.Terms), o) })
}

// SendCall asks the other node to open a connection to this node that begins with the token.
// It is for nodes that cannot be dialled.
func (l *Link) SendCall(token [16]byte) error {
	return l.send(func(b []byte) []byte {
		b, at := begin(b, typeCall)
		return end(append(b, token[:]...), at)
	})
}

// SendGrant allows an at-most-once attempt to start.
func (l *Link) SendGrant(k Key) error { return l.sendKeyed(typeGrant, k) }

// Acks are normally held until they can be written together with another frame. They are sent at
// once when either of these limits is reached.
const (
	maxAcks      = 256
	maxAckWeight = 64 << 10
)

// SendAck says that the master has recorded a result, which has about weight bytes. Acks are
// collected and written behind other frames, at the latest with the next ping. They are written at
// once if there are many, or if the worker has to keep many bytes until they arrive.
func (l *Link) SendAck(k Key, weight int) error {
	if err := l.beginSend(); err != nil {
		return err
	}

	l.acks = append(l.acks, k)
	l.weight += weight
	flush := len(l.acks) >= maxAcks || l.weight >= maxAckWeight
	l.flushAcks = l.flushAcks || flush
	l.mu.Unlock()

	if flush {
		l.work.Signal()
	}
	return nil
}

// A sender writes its frame itself if nothing was written for directAfter and the last batch had at
// most directBytes. On a busier link the writer does that, because it writes all frames that were
// queued meanwhile in one system call.
const (
	directAfter = 30 * time.Microsecond
	directBytes = 512
)

// mayWriteDirectlyLocked reports whether the sender writes its frame itself. This saves a switch between
// goroutines when the other node waits for this one frame. The caller holds mu.
func (l *Link) mayWriteDirectlyLocked() bool {
	writerIsIdle := l.waiting && !l.directWrite
	onlyControl := len(l.control) <= bulkBatch && l.bulk.Len() == 0 && !l.pingDue
	if !writerIsIdle || !onlyControl || l.raw == nil {
		return false
	}
	return l.last <= directBytes && l.hub.now()-l.wrote > directAfter
}

// writeDirectlyLocked writes the pending frames as far as the socket accepts them at once. It reports
// whether nothing is left for the writer. The caller holds mu, which is released during the write.
func (l *Link) writeDirectlyLocked() (done bool) {
	l.directWrite = true
	batch := l.takeControlLocked()
	l.mu.Unlock()

	n := writeNow(l.raw, batch)
	l.mu.Lock()
	l.directWrite = false
	l.wrote = l.hub.now()
	l.last = len(batch)
	l.writes++
	l.directWrites++
	l.traffic.bytesOut.Add(uint64(n))

	switch {
	case l.err != nil && l.closing == nil: // the link has failed, and its frames are dropped
	case n < len(batch):
		l.control = append(batch[n:], l.control...) // before frames that were queued meanwhile
	case cap(batch) <= maxKeepBytes && l.spare == nil:
		l.spare = batch[:0]
	}
	return !l.pendingLocked()
}

// SendStarted says that the attempt runs. It arrives before the attempt's output.
func (l *Link) SendStarted(k Key) error { return l.sendKeyed(typeStarted, k) }

// SendWindow allows n more bytes of output.
func (l *Link) SendWindow(k Key, n uint32) error {
	return l.sendKeyed(typeWindow, k, binary.BigEndian.AppendUint32(nil, n)...)
}

// SendCancel stops the attempt.
func (l *Link) SendCancel(k Key, r tasks.StopReason) error {
	return l.sendKeyed(typeCancel, k, byte(r))
}

// SendAccept says that the attempt is queued or has slots.
func (l *Link) SendAccept(k Key, queued bool) error {
	return l.sendKeyed(typeAccept, k, boolByte(queued))
}

// SendReject says why this node cannot run the attempt. Text beyond MaxTextBytes is cut off.
func (l *Link) SendReject(k Key, c tasks.Code, text string) error {
	value := append([]byte{byte(c)}, phrase.Cut(text, MaxTextBytes)...)
	return l.sendKeyed(typeReject, k, value...)
}

// SendRecall asks the worker to give back attempts that haven't started.
//
// Like the other methods that send a list, it returns ErrFrameTooLarge for more than MaxListKeys
// attempts. The other node's handler receives the whole list at once, even if it takes several
// frames.
func (l *Link) SendRecall(ks []Key) error { return sendList(l, typeRecall, ks, appendKey) }

// SendGivenBack lists the recalled attempts that will not start.
func (l *Link) SendGivenBack(ks []Key) error { return sendList(l, typeGivenBack, ks, appendKey) }

// SendReattach lists the attempts that the master expects at the worker, and how much of
// their output it has.
func (l *Link) SendReattach(hs []Held) error { return sendList(l, typeReattach, hs, appendHeld) }

// SendState answers a Reattach.
func (l *Link) SendState(ss []AttemptState) error { return sendList(l, typeState, ss, appendState) }

// SendLoad sends this node's load in a ping at once, without waiting for the next regular one.
// Several calls before the ping is written result in only one ping. The load is read from
// Config.Load at the time of writing.
func (l *Link) SendLoad() {
	l.mu.Lock()
	l.pingDue = true
	l.mu.Unlock()
	l.work.Signal()
}

// Result is the encoded outcome of an attempt.
type Result struct {
	key   Key
	frame []byte // the result frame, preceded by any frames with its fault, cause, cost and details of temporary files
}

// NewResult encodes an outcome. It returns ErrFrameTooLarge for one that does not fit into a
// frame; the caller can leave out its value and files.
func NewResult(k Key, o *tasks.Outcome) (Result, error) {
	frame := make([]byte, 0, headerBytes+resultBytes+len(o.Text)+len(o.Value))
	if o.Fault != tasks.FaultUnknown {
		frame = appendKeyed(frame, typeFault, k, byte(o.Fault))
	}
	if o.Cause != nil {
		frame = appendCause(frame, k, o.Cause)
	}
	if o.Cost != nil {
		frame = appendCost(frame, k, o.Cost)
	}

	frame, err := appendTempFrame(frame, k, o)
	if err != nil {
		return Result{}, err
	}

	at := len(frame) + headerBytes
	frame = appendResult(frame, k, o)
	if n := len(frame) - at; n > MaxFrameBytes {
		return Result{}, fmt.Errorf("%w: a result of %d bytes, at most %d", ErrFrameTooLarge, n, MaxFrameBytes)
	}
	return Result{key: k, frame: frame}, nil
}

// SendResult says how the attempt ended. It does not wait. The result is queued among the control
// frames, or behind the output of the attempt if some of that is still pending.
func (l *Link) SendResult(r Result) error {
	if err := l.beginSend(); err != nil {
		return err
	}

	if _, ok := l.withOutput[r.key]; ok {
		delete(l.withOutput, r.key)
		l.bulk.Write(r.frame)
	} else {
		l.control = append(l.control, r.frame...)
	}
	return l.endSend()
}

// SendOutput sends output of the attempt in order, in pieces of at most 32 KiB. While 256 KiB
// of output are pending on the link, it blocks until there is room or the link is down. Only
// one goroutine at a time may call it for an attempt.
func (l *Link) SendOutput(k Key, s Stream, b []byte) error {
	for len(b) > 0 {
		piece := b[:min(len(b), outputBytes)]
		b = b[len(piece):]

		l.mu.Lock()
		for l.err == nil && l.bulk.Len()+len(piece) > maxBulkBytes {
			l.room.Wait()
		}
		if err := l.err; err != nil {
			l.mu.Unlock()
			return err
		}

		l.withOutput[k] = struct{}{}
		l.bulk.Grow(headerBytes + keyBytes + 1 + len(piece))
		l.bulk.Write(appendOutput(l.bulk.AvailableBuffer(), k, s, piece))
		if err := l.endSend(); err != nil {
			return err
		}
	}
	return nil
}

func (l *Link) sendKeyed(t frameType, k Key, value ...byte) error {
	return l.send(func(b []byte) []byte { return appendKeyed(b, t, k, value...) })
}

func sendList[T any](l *Link, t frameType, list []T, appendElement func([]byte, T) []byte) error {
	if len(list) > MaxListKeys {
		return fmt.Errorf("%w: a list of %d attempts, at most %d", ErrFrameTooLarge, len(list), MaxListKeys)
	}
	return l.send(func(b []byte) []byte { return appendList(b, t, list, appendElement) })
}
