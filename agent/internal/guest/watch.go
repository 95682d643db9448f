// Package guest decides when a guest worker, which yields to the person using its host, stops
// accepting new tasks.
//
// The worker pauses as soon as the host is on battery. It also pauses when other programs have used
// more than half of the CPUs for a minute. A pause ends only after its cause has been absent for a
// minute, so that a host near the limit doesn't keep switching.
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
	// busyShare is the share of the CPUs that other programs may use before the host counts as
	// busy.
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

// Watch decides from a series of readings whether the worker should pause. The zero value is ready
// to use, and isn't paused.
type Watch struct {
	onBattery, busy steady
}

// Update records a reading, and returns the reason to pause: fitness.OnBattery, fitness.HostBusy,
// or "" if there is none.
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

// steady is a debounced bool. The observe method changes its value only after every observation for
// settleTime has disagreed with it.
type steady struct {
	value  bool
	agreed time.Time // when an observation last agreed with value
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
