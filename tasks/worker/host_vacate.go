package worker

import (
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/wire"
)

// A host's user may need the machine back at once. The worker then returns its attempts to their
// masters, and rejects new ones until Reopen. To masters it looks like a draining worker, but Drain
// and Resume are independent of this state.

// Vacated counts the attempts that Vacate has stopped.
type Vacated struct {
	Stopped    int
	AtMostOnce int // how many of Stopped are at-most-once, so that their tasks fail
}

// Vacate rejects new and queued attempts, and asks the running ones to stop, as Stop does. It does
// not wait for them. Attempts of the task with the ID spare continue, because a task that itself
// vacates the worker would otherwise be rerun forever.
func (w *Worker) Vacate(spare tasks.ID) (v Vacated) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.vacated = true
	w.limitIdleLocked()
	w.forgetAnnouncedLocked("")
	w.giveBackWaitingLocked()
	for _, a := range slices.Collect(w.queue.each) {
		w.rejectQueuedLocked(a, tasks.Draining, wire.VacatedText)
	}

	for _, a := range w.attempts {
		if a.phase != wire.Running || a.stop.hasBegun() || a.key.Task == spare {
			continue
		}

		a.stopLocked(byVacate, tasks.StopCancel)

		v.Stopped++
		if a.atMostOnce {
			v.AtMostOnce++
		}
	}
	return v
}

// Reopen accepts attempts again after Vacate.
func (w *Worker) Reopen() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.vacated = false
	w.limitIdleLocked()
}

// rejectsAllLocked reports whether the worker is draining or vacated, so that it accepts only calls
// that its own functions are waiting for.
func (w *Worker) rejectsAllLocked() bool { return w.draining || w.vacated }

// declineGrantLocked gives up an at-most-once attempt whose permission to start arrives after
// Vacate or SetAvailable. A master ignores rejections at this stage, so the worker sends a result
// which says that the attempt never started. The master then queues the task again.
func (w *Worker) declineGrantLocked(l *wire.Link, a *attempt) {
	w.dropLocked(a)

	r, _ := wire.NewResult(a.key, &tasks.Outcome{Code: tasks.Busy, Fault: tasks.FaultStart, Text: wire.VacatedText, Cause: vacated}) // too small to fail
	l.SendResult(r)
}

// vacated is the cause of attempts that end because the worker is taken out of use.
var vacated = &tasks.Cause{Code: tasks.CauseVacated}
