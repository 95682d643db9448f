package worker

import (
	"slices"

	"github.com/scagent/scagent/tasks"
)

// unavailableText is the reason that an unavailable or paused worker gives when it rejects an
// attempt.
const unavailableText = "the worker is unavailable"

// SetAvailable sets whether the worker takes new work. An unavailable worker starts only forced
// attempts and calls that its own functions are waiting for, and rejects the others in its queue.
// Running attempts continue. Masters learn the state from Load.
func (w *Worker) SetAvailable(available bool) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.unavailable = !available
	w.limitIdleLocked()
	w.rejectExcludedLocked()
}

// SetPaused sets whether the worker is paused because the host's own user needs the machine. A
// paused worker rejects the same attempts as an unavailable one. SetPaused and SetAvailable are
// independent, so neither undoes the other.
func (w *Worker) SetPaused(paused bool) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.paused = paused
	w.limitIdleLocked()
	w.rejectExcludedLocked()
}

// onlyForcedLocked reports whether the worker is unavailable or paused, so that it starts only
// forced attempts and calls that its own functions are waiting for.
func (w *Worker) onlyForcedLocked() bool { return w.unavailable || w.paused }

// rejectExcludedLocked rejects the queued attempts that must not start.
func (w *Worker) rejectExcludedLocked() {
	if !w.onlyForcedLocked() {
		return
	}

	w.forgetAnnouncedLocked("")
	for _, a := range slices.Collect(w.queue.each) {
		if w.excludesLocked(a) {
			w.rejectQueuedLocked(a, tasks.Draining, unavailableText)
		}
	}
	w.startQueuedLocked()
}

// excludesLocked reports whether a must not start, because the worker is unavailable.
func (w *Worker) excludesLocked(a *attempt) bool {
	return w.onlyForcedLocked() && !a.mayBeForced() && !w.hasCallerLocked(a)
}

// mayBeForced reports whether a may start on an unavailable worker. If the offer has no terms,
// it accepts any task that was submitted to a specific worker, since
// no other task can be forced.
func (a *attempt) mayBeForced() bool {
	if a.terms.Stated {
		return a.terms.Forced
	}
	return a.task.Bound || a.task.Origin != nil && a.task.Origin.On != ""
}
