package master

import (
	"fmt"
	"time"

	"github.com/scagent/scagent/tasks"
)

// A worker that was set unavailable rejects all tasks that are not forced. It reports that state on its link, because gossip
// may be late. Tasks that only this worker may run wait for it as long as for a worker that is away. A guest that
// pauses does the same, but its tasks wait for the end of the pause as they wait for a slot.

// setUnavailable notes what w has reported on its link. It is called for each report, and ends the tasks that have waited
// long enough.
func (w *worker) setUnavailable(unavailable bool) {
	if w.Unavailable != unavailable {
		w.Unavailable = unavailable
		w.unavailableSince = time.Now()
		w.m.sched.Changed(&w.Worker)
		w.m.roster.changed.ring()
	}
	if !unavailable {
		return
	}

	// A worker that was set unavailable announces no reason.
	if pauses := w.Info.Reason != ""; pauses {
		w.unavailableSince = time.Now()
		return
	}

	for t := range tasksOf(w.Queue()) {
		waited := min(time.Since(w.unavailableSince), time.Since(t.waitingSince()))
		if !t.Class.Forced() && waited >= t.giveUpAfter(w, true) {
			text := fmt.Sprintf("waited %v for worker %q, which is marked unavailable; hint: add -force to run there anyway", waited.Round(time.Second), w.Info.Name)
			t.failUnscheduled(tasks.NeverReached, text)
		}
	}
}
