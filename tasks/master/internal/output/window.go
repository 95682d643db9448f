package output

import (
	"time"

	"github.com/scagent/scagent/tasks/wire"
)

// nearRoundTrip is the round-trip time below which a window never grows. At that latency,
// wire.Window is enough for 2 Gbit/s.
const nearRoundTrip = time.Millisecond

// Window is the flow-control window that limits how much of an attempt's output may be in transit
// or unread. The zero value has the size wire.Window.
//
// The window doubles when the readers consume all of it within two round trips. It therefore stays
// below four times what the connection or the slowest reader handles in one round trip.
type Window struct {
	growth uint64 // bytes beyond wire.Window

	// The present measurement began at this time and offset.
	since time.Time
	from  uint64
}

// Size returns the size in bytes.
func (w *Window) Size() uint64 { return wire.Window + w.growth }

// Growth returns the bytes by which the size exceeds wire.Window.
func (w *Window) Growth() uint64 { return w.growth }

// IsDue reports whether Adjust should be called, given that the readers have consumed taken bytes.
// It is true the first time, and then after each full window.
func (w *Window) IsDue(taken uint64) bool { return w.since.IsZero() || taken >= w.from+w.Size() }

// Adjust records that the readers have consumed the output up to the offset taken, and grows the
// window if they were fast enough. It returns the number of bytes added, which is at most free.
func (w *Window) Adjust(taken uint64, now time.Time, roundTrip time.Duration, free uint64) (added uint64) {
	isFast := !w.since.IsZero() && now.Sub(w.since) < 2*roundTrip
	if isFast && roundTrip >= nearRoundTrip {
		added = min(w.Size(), wire.MaxWindow-w.Size(), free)
	}

	w.growth += added
	w.since = now
	w.from = taken
	return added
}
