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

// maxOrderBytes bounds order.past. If there are more turns, those in the middle become one.
const maxOrderBytes = 128 << 10

// add appends output.
func (o *order) add(s wire.Stream, b []byte) {
	i, now := s-wire.Stdout, &o.last[1]
	if i == 0 && now[1] > 0 || i == 1 && now[1] == 0 && now[0] > 0 { // the other stream was the last one
		if n := len(b); o.open[i] {
			if end := bytes.IndexAny(b, "\r\n"); end >= 0 {
				n = end + 1
			}
			o.last[1-i][i] += uint64(n) // the turn in which the line began
			b = b[n:]
			if len(b) == 0 {
				return
			}
		}
		if i == 0 {
			o.past = o.last[0].encode(o.past)
			o.last = [2]turn{o.last[1]}
			o.shorten()
		}
	}
	o.last[1][i] += uint64(len(b))
	o.open[i] = len(b) > 0 && b[len(b)-1] != '\n' && b[len(b)-1] != '\r'
}

func (t turn) encode(b []byte) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, t[0]), t[1])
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
		middle[0] += t[0]
		middle[1] += t[1]
	}
	o.past = append(middle.encode(o.past[:first:first]), r...)
}

// encode returns the order for tasks.Result, with the lengths of the first parts of both streams. It returns
// nil if all of standard output was written before standard error.
func (o *order) encode(streams *[3]headTail) []byte {
	if o.last[0] == (turn{}) {
		return nil
	}
	b := turn{uint64(len(streams[wire.Stdout].head)), uint64(len(streams[wire.Stderr].head))}.encode(nil)
	return o.last[1].encode(o.last[0].encode(append(b, o.past...)))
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
		t[i], *r = v, (*r)[n:]
	}
	return t
}
