package worker

import (
	"slices"

	"github.com/scagent/scagent/tasks"
)

// unavailableText is the reason for a rejection by a worker that was set unavailable, or pauses.
const unavailableText = "the worker is unavailable"

// SetAvailable decides whether the worker starts attempts that are not forced. If not, it rejects those in its queue.
// Running attempts continue. Masters learn the state from Load.
func (w *Worker) SetAvailable(available bool) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.unavailable = !available
	w.limitIdleLocked()
	w.rejectExcludedLocked()
}

// SetPaused is like SetAvailable(!paused), for a host whose own user needs it. Neither call undoes the other.
func (w *Worker) SetPaused(paused bool) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.paused = paused
	w.limitIdleLocked()
	w.rejectExcludedLocked()
}

// onlyForcedLocked reports whether the worker starts only forced attempts.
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

// mayBeForced reports whether a may start on an unavailable worker. An older master does not say which tasks are forced,
// but only a task that names its worker can be.
func (a *attempt) mayBeForced() bool {
	if a.terms.Stated {
		return a.terms.Forced
	}
	return a.task.Bound || a.task.Origin != nil && a.task.Origin.On != ""
}
