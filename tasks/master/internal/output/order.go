package output

import (
	"bytes"
	"encoding/binary"
	"math"

	"github.com/scagent/scagent/tasks/wire"
)

// order is the order in which a task wrote to its two streams. A line that arrives in several
// parts counts as written when it began, so that no other stream interrupts it.
type order struct {
	past []byte  // encoded turns
	last [2]turn // the two newest turns, which can still grow
	open [2]bool // the last line of a stream has not ended
}

// turn is a number of bytes of standard output, and then of standard error.
type turn [2]uint64

// Indexes of a turn and of order.open.
const (
	stdout = 0
	stderr = 1
)

// Indexes of order.last.
const (
	older = 0
	newer = 1
)

// maxOrderBytes bounds order.past. If there are more turns, those in the middle become one.
const maxOrderBytes = 128 << 10

// add appends output.
func (o *order) add(s wire.Stream, b []byte) {
	i := s - wire.Stdout
	if o.changesStream(i) {
		if o.open[i] {
			b = o.continueLine(i, b)
			if len(b) == 0 {
				return
			}
		}
		if i == stdout { // a turn begins with standard output
			o.past = o.last[older].encode(o.past)
			o.last = [2]turn{older: o.last[newer]}
			o.shorten()
		}
	}

	o.last[newer][i] += uint64(len(b))
	o.open[i] = len(b) > 0 && b[len(b)-1] != '\n' && b[len(b)-1] != '\r'
}

// changesStream reports whether the last bytes belong to the other stream than the one with index i.
func (o *order) changesStream(i wire.Stream) bool {
	now := o.last[newer]
	if i == stdout {
		return now[stderr] > 0
	}
	return now[stderr] == 0 && now[stdout] > 0
}

// continueLine adds the rest of an open line to the turn in which that line began, and returns the bytes behind it.
func (o *order) continueLine(i wire.Stream, b []byte) []byte {
	n := len(b)
	if end := bytes.IndexAny(b, "\r\n"); end >= 0 {
		n = end + 1
	}

	began := older
	if i == stdout {
		began = newer
	}
	o.last[began][i] += uint64(n)
	return b[n:]
}

func (t turn) encode(b []byte) []byte {
	b = binary.AppendUvarint(b, t[stdout])
	return binary.AppendUvarint(b, t[stderr])
}

// shorten joins turns in the middle if there are too many.
func (o *order) shorten() {
	if len(o.past) <= maxOrderBytes {
		return
	}

	r := orderReader(o.past)
	for len(r) > maxOrderBytes*7/8 {
		r.turn()
	}
	first := len(o.past) - len(r)

	var middle turn
	for len(r) > maxOrderBytes/2 {
		t := r.turn()
		middle[stdout] += t[stdout]
		middle[stderr] += t[stderr]
	}

	o.past = append(middle.encode(o.past[:first:first]), r...)
}

// encode returns the order for tasks.Result, with the lengths of the first parts of both streams. It returns
// nil if all of standard output was written before standard error.
func (o *order) encode(streams *[3]headTail) []byte {
	if o.last[older] == (turn{}) {
		return nil
	}

	heads := turn{uint64(len(streams[wire.Stdout].head)), uint64(len(streams[wire.Stderr].head))}
	b := append(heads.encode(nil), o.past...)
	b = o.last[older].encode(b)
	return o.last[newer].encode(b)
}

// orderReader reads encoded turns.
type orderReader []byte

// turn returns the next turn. Behind the last one, and after an error, all of the remaining output is in
// one turn.
func (r *orderReader) turn() (t turn) {
	for i := range t {
		v, n := binary.Uvarint(*r)
		if n <= 0 {
			*r = nil
			return turn{math.MaxUint64, math.MaxUint64}
		}

		t[i] = v
		*r = (*r)[n:]
	}
	return t
}
