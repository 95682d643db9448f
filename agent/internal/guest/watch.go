// Package guest decides when a worker that yields to its host's user accepts no new tasks.
//
// The worker pauses at once when the host is on battery. It also pauses when other programs have used more than half of the
// processors for a minute. Each pause ends when its cause has been absent for a minute, so a host near the limit keeps its state.
package guest

import (
	"time"

	"github.com/scagent/scagent/tasks/exec/fitness"
)

const (
	// Interval is the time between two readings.
	Interval = 5 * time.Second
	// settleTime is how long a change must last until it counts.
	settleTime = time.Minute
	// busyShare is the part of the processors that other programs may use.
	busyShare = 0.5
)

// Reading is the state of a host since the last reading.
type Reading struct {
	OnBattery bool
	Others    float64 // the share of the processors that other programs have used, from 0 to 1
}

// Host is a machine, or its double in a test.
type Host interface {
	ReadHost() Reading
}

// Watch turns readings into the reason for a pause. The zero value has no pause.
type Watch struct {
	onBattery, busy steady
}

// Update adds a reading, and returns fitness.OnBattery, fitness.HostBusy or "".
func (w *Watch) Update(now time.Time, r Reading) (reason string) {
	w.busy.observe(now, r.Others > busyShare)

	if r.OnBattery {
		w.onBattery.value = true
	}
	w.onBattery.observe(now, r.OnBattery)

	switch {
	case w.onBattery.value:
		return fitness.OnBattery
	case w.busy.value:
		return fitness.HostBusy
	}
	return ""
}

// steady is a value that changes only after all observations for settleTime have differed from it.
type steady struct {
	value  bool
	agreed time.Time // the last observation of value
}

func (s *steady) observe(now time.Time, observed bool) {
	if observed == s.value || s.agreed.IsZero() {
		s.agreed = now
		return
	}

	if now.Sub(s.agreed) >= settleTime {
		s.value = observed
		s.agreed = now
	}
}
