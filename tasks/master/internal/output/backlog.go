package output

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/wire"
)

// storedStream is the part of a stream in a result that BacklogOf has not returned yet.
type storedStream struct {
	stream wire.Stream
	b      []byte
	head   uint64 // length of the part of b before the gap
	gap    uint64 // bytes of the gap that are still to come
	cut    int64  // size of the gap; reset once a chunk has reported it
}

// BacklogOf returns the output in a result, in the order in which it was written.
func BacklogOf(r *tasks.Result) (cs []Chunk) {
	order := orderReader(r.Order)
	var heads turn
	if len(order) > 0 {
		heads = order.turn()
	}

	streams := [2]storedStream{
		{stream: wire.Stdout, b: r.Stdout, head: heads[stdout], gap: uint64(max(0, r.StdoutCut)), cut: r.StdoutCut},
		{stream: wire.Stderr, b: r.Stderr, head: heads[stderr], gap: uint64(max(0, r.StderrCut)), cut: r.StderrCut},
	}

	for len(streams[stdout].b)+len(streams[stderr].b) > 0 {
		t := order.turn()
		for i := range streams {
			if c := streams[i].take(t[i]); len(c.Data) > 0 {
				cs = append(cs, c)
			}
		}
	}
	return cs
}

// take advances by n bytes of the original stream, and returns those of them that were stored.
func (s *storedStream) take(n uint64) Chunk {
	// The n bytes come from the head, then from the gap, and then from the tail.
	size := min(n, s.head)
	s.head -= size
	n -= size
	if s.head == 0 {
		lost := min(n, s.gap)
		s.gap -= lost
		n -= lost
	}
	if s.head == 0 && s.gap == 0 {
		size += n
	}

	size = min(size, uint64(len(s.b)))
	c := Chunk{Stream: s.stream, Data: s.b[:size:size]}
	s.b = s.b[size:]
	if s.gap == 0 && size > 0 {
		c.Cut = s.cut
		s.cut = 0
	}
	return c
}
