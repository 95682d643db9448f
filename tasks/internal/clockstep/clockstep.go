// Package clockstep notices when the wall clock is set, so that a step does not count as running time.
//
// A step is a change of the difference between the wall clock and the monotonic clock. On some systems the monotonic
// clock stops while the host sleeps. That changes the difference too, but the time has really passed.
package clockstep

import "time"

// least is the smallest change that counts as a step.
const least = time.Second

// Watcher reads a wall clock. It is not safe for concurrent use.
type Watcher struct {
	wall  func() time.Time
	slept func() time.Duration // total time that the host has slept since it booted

	// The readings taken when the difference between the two clocks last changed.
	lastWall      time.Time
	lastMonotonic time.Time
	lastSlept     time.Duration
}

// NewWatcher returns a Watcher for the clock wall, which must return times without a monotonic
// reading.
func NewWatcher(wall func() time.Time) *Watcher {
	return &Watcher{wall: wall, slept: slept, lastWall: wall(), lastMonotonic: time.Now(), lastSlept: slept()}
}

// Read returns the current time, and how far the clock has been set forward (positive) or back
// (negative) since the last call.
func (w *Watcher) Read() (now time.Time, step time.Duration) {
	now, change := w.compare()
	if change.Abs() >= least { // the goroutine may have paused between the two readings
		now, change = w.compare()
	}
	if change.Abs() < least {
		return now, 0
	}

	slept := w.slept()
	step = change - (slept - w.lastSlept).Round(time.Millisecond)

	w.lastWall = now
	w.lastMonotonic = time.Now()
	w.lastSlept = slept

	if step.Abs() < least {
		return now, 0
	}
	return now, step
}

func (w *Watcher) compare() (now time.Time, change time.Duration) {
	now = w.wall()
	return now, now.Sub(w.lastWall) - time.Since(w.lastMonotonic)
}

// Start returns start, corrected for any step of the wall clock between start and end. Both times
// must come from time.Now. The distance from the result to end stays correct even after both are
// stored, which strips their monotonic readings.
func Start(start, end time.Time) time.Time {
	lasted := end.Sub(start)
	onWall := end.Round(0).Sub(start.Round(0))
	if (onWall - lasted).Abs() < least {
		return start
	}
	return end.Add(-lasted)
}
