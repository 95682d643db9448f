package wire

import (
	"encoding/binary"
	"math"
)

// droppedBytes is the length of the body of a dropped frame.
const droppedBytes = keyBytes + 1 + 8

// DroppedHandler is implemented by a FromWorker that tracks the output that workers have dropped.
// If it isn't implemented, the link skips these frames.
type DroppedHandler interface {
	// Dropped reports a gap at the current position of stream s. total is the sum of all gaps in
	// the stream so far, so a repeated report changes nothing. Dropped bytes count neither towards
	// the offsets in Held nor against the window.
	Dropped(l *Link, k Key, s Stream, total int64)
}

// SendDropped reports a gap in a stream, in order with the output. It does not block.
func (l *Link) SendDropped(k Key, s Stream, total int64) error {
	if err := l.beginSend(); err != nil {
		return err
	}

	l.withOutput[k] = struct{}{}
	l.bulk.Write(appendDropped(nil, k, s, total))
	return l.endSend()
}

func appendDropped(b []byte, k Key, s Stream, total int64) []byte {
	return appendKeyed(b, typeDropped, k, binary.BigEndian.AppendUint64([]byte{byte(s)}, uint64(total))...)
}

// handleDropped decodes a dropped frame and calls its handler. It returns false if the body is malformed.
func (l *Link) handleDropped(b []byte, to FromWorker) bool {
	d := decoder{b: b}
	k := d.key()
	s := Stream(d.u8())
	total := d.u64()
	if s != Stdout && s != Stderr || total > math.MaxInt64 {
		return false
	}

	if h, ok := to.(DroppedHandler); ok {
		h.Dropped(l, k, s, int64(total))
	}
	return true
}
