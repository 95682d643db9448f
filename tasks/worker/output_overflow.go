package worker

import (
	"slices"

	"github.com/scagent/scagent/tasks/wire"
)

// A master stores the first 64 KiB and the last 960 KiB of each stream. An overflow keeps at least these bytes, so the stored
// output does not depend on whether the master was away.
const (
	overflowHeadBytes = 64 << 10
	overflowTailBytes = 960 << 10
	// overflowSlackBytes is how far a stream may exceed its tail before the overflow drops the surplus.
	overflowSlackBytes = 128 << 10
	// maxOverflowPieces bounds the memory for streams that alternate often. Beyond it, older output loses its exact order.
	maxOverflowPieces = 8192
)

// overflow buffers the output that a detached attempt writes beyond its window while the master is
// disconnected, if the spool can't take it. Instead of blocking, it drops the middle of each
// stream. The caller must serialize all calls.
type overflow struct {
	pieces    []overflowPiece
	droppable [3]int   // bytes in pieces after the head, by wire.Stream
	dropped   [3]int64 // bytes that were dropped since the attempt began
}

// overflowPiece is a piece in an overflow.
type overflowPiece struct {
	piece
	isHead bool // it is at the start of its stream, and is never dropped
}

// canJoin reports whether next, a later piece of the same stream, may become a part of p.
func (p *overflowPiece) canJoin(next *overflowPiece) bool {
	return p.isHead == next.isHead && next.Dropped == 0 && len(p.B)+len(next.B) <= maxPiece
}

func (ov *overflow) isEmpty() bool { return len(ov.pieces) == 0 }

// add appends a copy of b, which is at most maxPiece bytes long and begins at the given offset in
// stream s.
func (ov *overflow) add(s wire.Stream, offset int64, b []byte) {
	added := overflowPiece{piece: piece{Stream: s, B: b}, isHead: offset < overflowHeadBytes}
	if !added.isHead {
		ov.droppable[s] += len(b)
	}

	last := len(ov.pieces) - 1
	if last >= 0 && ov.pieces[last].Stream == s && ov.pieces[last].canJoin(&added) {
		ov.pieces[last].B = append(ov.pieces[last].B, b...)
	} else {
		added.B = slices.Clone(b)
		ov.pieces = append(ov.pieces, added)
	}

	if ov.droppable[s] > overflowTailBytes+overflowSlackBytes {
		ov.dropMiddle(s)
	}
	if len(ov.pieces) > maxOverflowPieces {
		ov.joinOlderHalf()
	}
}

// dropMiddle drops the pieces between the head and the tail of a stream, and marks the first piece of the tail.
func (ov *overflow) dropMiddle(s wire.Stream) {
	left := ov.pieces[:0]
	inTail := false

	for _, p := range ov.pieces {
		switch {
		case p.Stream != s || p.isHead || inTail:
		case ov.droppable[s]-len(p.B) >= overflowTailBytes:
			ov.droppable[s] -= len(p.B)
			ov.dropped[s] += int64(len(p.B))
			continue
		default:
			inTail = true
			p.Dropped = ov.dropped[s]
		}
		left = append(left, p)
	}

	clear(ov.pieces[len(left):])
	ov.pieces = left
}

// joinOlderHalf reduces the number of pieces by merging the older pieces of each stream, which
// loses their order relative to the other stream.
func (ov *overflow) joinOlderHalf() {
	half := len(ov.pieces) / 2
	joined := make([]overflowPiece, 0, len(ov.pieces))
	var newest [3]*overflowPiece // the last piece of each stream in joined

	for _, p := range ov.pieces[:half] {
		if into := newest[p.Stream]; into != nil && into.canJoin(&p) {
			into.B = append(into.B, p.B...)
			continue
		}

		joined = append(joined, p)
		newest[p.Stream] = &joined[len(joined)-1]
	}
	ov.pieces = append(joined, ov.pieces[half:]...)
}

// take empties the overflow, and returns its pieces.
func (ov *overflow) take() []overflowPiece {
	pieces := ov.pieces
	*ov = overflow{dropped: ov.dropped}
	return pieces
}
