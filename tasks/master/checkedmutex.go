package master

import (
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"
)

const (
	// smallMaster is the number of tasks and workers up to which each event is checked.
	smallMaster = 64
	// checkedPerEvent is how many tasks and workers of a larger master are checked for one event, on average.
	checkedPerEvent = 4
)

var checksEnabled atomic.Bool

// EnableChecks makes each Master that is created afterwards verify its state after events, and panic if that is
// inconsistent. It is for tests and simulations.
func EnableChecks() { checksEnabled.Store(true) }

// checkedMutex is the lock of a Master. Its release ends an event: other goroutines see the state from then on.
type checkedMutex struct {
	sync.Mutex
	checked *Master // nil: checks are off
	skips   int     // events until the next check
}

func (mu *checkedMutex) Unlock() {
	if mu.checked != nil {
		mu.checkIfDue()
	}
	mu.Mutex.Unlock()
}

func (mu *checkedMutex) checkIfDue() {
	if mu.skips > 0 {
		mu.skips--
		return
	}

	m := mu.checked
	if err := m.checkLocked(); err != nil {
		// The caller may be a handler that recovers, or may wait for the lock in a deferred call.
		go panic(fmt.Sprintf("master: %v\n\nafter this event:\n%s", err, debug.Stack()))
		select {}
	}

	if size := len(m.tasks) + len(m.roster.workers); size > smallMaster {
		mu.skips = size / checkedPerEvent
	}
}
