package memnet

import (
	"sync"
	"time"
)

// deadline wakes the goroutines that wait on a condition at a certain time. cond.L guards all
// fields.
type deadline struct {
	cond  *sync.Cond
	at    time.Time // zero: never
	timer *time.Timer
}

// set changes the deadline, and wakes the waiting goroutines so that they check it.
func (d *deadline) set(at time.Time) {
	d.stop()
	d.at = at
	if wait := time.Until(at); !at.IsZero() && wait > 0 {
		d.timer = time.AfterFunc(wait, func() {
			d.cond.L.Lock()
			defer d.cond.L.Unlock()
			d.cond.Broadcast()
		})
	}
	d.cond.Broadcast()
}

// stop stops the timer.
func (d *deadline) stop() {
	if d.timer != nil {
		d.timer.Stop()
		d.timer = nil
	}
}

// passed reports whether the deadline has passed.
func (d *deadline) passed() bool {
	return !d.at.IsZero() && !time.Now().Before(d.at)
}
