package output

import (
	"bytes"
	"encoding/binary"
	"math"

	"github.com/scagent/scagent/tasks/wire"
)

// order records how a task's writes to its two streams were interleaved. A line that is received in
// several parts is treated as written when it began, so that the other stream never interrupts it.
type order struct {
	past []byte  // encoded turns
	last [2]turn // the two newest turns, which can still grow
	open [2]bool // whether each stream's last line is unfinished
}

// turn is one step of the interleaving: a count of bytes written to standard output, followed by a
// count of bytes written to standard error.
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

// maxOrderBytes limits the size of order.past. Beyond it, the turns in the middle are merged into
// one.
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

// changesStream reports whether writing to the stream with index i is a switch, because the most
// recent bytes went to the other stream.
func (o *order) changesStream(i wire.Stream) bool {
	now := o.last[newer]
	if i == stdout {
		return now[stderr] > 0
	}
	return now[stderr] == 0 && now[stdout] > 0
}

// continueLine adds the rest of an unfinished line to the turn in which that line began, and
// returns the remaining bytes of b.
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

// encode returns the value for tasks.Result.Order: the lengths of both streams' heads, followed by
// the turns. It returns nil if all of standard output was written before standard error.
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

// turn returns the next turn. At the end, or after a decoding error, it returns a turn that covers
// all remaining output.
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
