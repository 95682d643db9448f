package output

import (
	"time"

	"github.com/scagent/scagent/tasks/wire"
)

// On a short link, output spends more time waiting for the processes on its way than for the
// network. So until a window has reached nearWindow, a round trip counts as at least minRoundTrip.
// These processes can then handle large pieces, and needn't take turns.
const (
	minRoundTrip = 5 * time.Millisecond
	nearWindow   = 1 << 20
)

// Window is the flow-control window that limits how much of an attempt's output may be in transit
// or unread. The zero value has the size wire.Window.
//
// The window doubles when the readers consume all of it within two round trips. Beyond nearWindow, it
// therefore stays below four times what the connection or the slowest reader handles in one round trip.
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
	// Leave half of the shared growth to long links, which gain far more from it.
	if w.Size() < nearWindow && free > wire.MaxWindowGrowth/2 {
		roundTrip = max(roundTrip, minRoundTrip)
	}

	isFast := !w.since.IsZero() && now.Sub(w.since) < 2*roundTrip
	if isFast {
		added = min(w.Size(), wire.MaxWindow-w.Size(), free)
	}

	w.growth += added
	w.since = now
	w.from = taken
	return added
}
