package output

import (
	"slices"

	"github.com/scagent/scagent/tasks"
)

// Shorten cuts each stream in r down to at most head bytes from its start and tail bytes from its
// end. It replaces r's slices rather than modifying their contents.
func Shorten(r *tasks.Result, head, tail int) {
	turns := orderReader(r.Order)
	heads := turn{MaxHeadBytes, MaxHeadBytes}
	if len(turns) > 0 {
		heads = turns.turn()
	}

	heads[stdout] = shortenStream(&r.Stdout, &r.StdoutCut, heads[stdout], head, tail)
	heads[stderr] = shortenStream(&r.Stderr, &r.StderrCut, heads[stderr], head, tail)
	if len(r.Order) > 0 {
		r.Order = append(heads.encode(nil), turns...)
	}
}

// shortenStream cuts bytes out of the middle of *b and adds their number to *cut. beforeGap is the
// number of bytes before the stream's existing gap. It returns the new value of that number.
func shortenStream(b *[]byte, cut *int64, beforeGap uint64, head, tail int) uint64 {
	if len(*b) <= head+tail {
		return beforeGap
	}

	from := head
	to := len(*b) - tail
	if *cut > 0 { // a stream has only one gap
		gap := int(min(beforeGap, uint64(len(*b))))
		from = min(from, gap)
		to = max(to, gap)
	}

	*cut += int64(to - from)
	*b = slices.Concat((*b)[:from], (*b)[to:])
	return uint64(from)
}
