package mapcmd

import (
	"context"
	"time"

	"github.com/scagent/scagent/membership/wake"
)

// A foreground map sends only a limited window of tasks ahead, which bounds its own memory and the
// agent's. The window grows with the number of matching slots, so that a large pool stays busy.

const (
	minWindow        = 10_000
	minOrderedWindow = 1000 // with -k, which keeps the outputs of tasks that wait for their turn

	// windowPerSlot allows for one running and one queued task in each slot.
	windowPerSlot = 2

	windowInterval = 5 * time.Second
)

// window returns how many tasks may be open or, with -k, unprinted. The caller holds mu.
// It uses the -j of the command line, so scagent change -j cannot widen it. The same is true of the window of -pipe.
func (m *mapper) window() int {
	least := minWindow
	if m.o.keep {
		least = minOrderedWindow
	}

	if m.o.AtOnce > 0 {
		return max(least, m.o.AtOnce)
	}
	return max(least, windowPerSlot*m.matchingSlots)
}

// isWindowFull reports whether the window has no room for another task. The caller holds mu.
func (m *mapper) isWindowFull() bool {
	if m.o.AtOnce > 0 && !m.o.keep { // the limit of the batch applies
		return false
	}
	if m.unprinted() < m.window() {
		return false
	}

	// Start counting slots only here, because most lists never fill the minimum window.
	if m.o.AtOnce == 0 {
		m.watchesSlots.Do(func() { go m.watchSlots(m.feeding) })
	}
	return true
}

// watchSlots keeps the number of matching slots up to date, until ctx ends.
func (m *mapper) watchSlots(ctx context.Context) {
	for {
		// On error, keep the current window. A failed agent is reported through the job's events.
		if slots, err := m.o.slotsFor(ctx, m.Client, m.sample); err == nil {
			m.locked(func() { m.matchingSlots = slots })
		}

		if !wake.Wait(ctx, time.After(windowInterval)) {
			return
		}
	}
}
