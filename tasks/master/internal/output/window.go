package output

import (
	"time"

	"github.com/scagent/scagent/tasks/wire"
)

// nearRoundTrip is the round trip below which no window grows. wire.Window carries 2 Gbit/s there.
const nearRoundTrip = time.Millisecond

// Window decides how much output of an attempt may be on its way or unread. Its zero value has the size wire.Window.
//
// It doubles when the readers have taken a whole window within two round trips. So it stays below four times the bytes that
// the link or the slowest reader takes in a round trip.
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

// IsDue reports whether Adjust must be called for an offset: for the first one, and then after each whole window.
func (w *Window) IsDue(taken uint64) bool { return w.since.IsZero() || taken >= w.from+w.Size() }

// Adjust records that the readers have taken the output before an offset. It returns the bytes by which the window has
// grown, at most free.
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
