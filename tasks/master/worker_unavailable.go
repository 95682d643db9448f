package master

import (
	"fmt"
	"time"

	"github.com/scagent/scagent/tasks"
)

// A worker that was marked unavailable rejects all tasks that aren't forced. It reports that state
// on its link, because gossip may be late. Tasks that are bound to this worker wait as long as they
// would for an unreachable one. A paused guest also rejects tasks, but they wait for the pause to
// end as they would for a free slot.

// setUnavailable records whether w has reported itself unavailable. It is called for each report,
// and fails the bound tasks that have waited long enough.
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

	// Only a paused guest gives a reason. A worker that was marked unavailable doesn't.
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
