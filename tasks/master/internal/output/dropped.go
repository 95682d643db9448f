package output

import "github.com/scagent/scagent/tasks/wire"

// Drop records that the worker has dropped output at the end of stream s, and returns the size of
// the new gap. total is the sum of all gaps in that stream so far, as passed to
// wire.DroppedHandler.
func (o *Attempt) Drop(s wire.Stream, total int64) (gap int64) {
	stream := &o.streams[s]
	gap = total - stream.dropped
	if gap <= 0 {
		return 0
	}

	stream.dropped = total
	o.gaps[s] += gap
	stream.skip(uint64(gap))
	o.order.last[newer][s-wire.Stdout] += uint64(gap)
	return gap
}
