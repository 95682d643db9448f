package worker

import (
	"slices"

	"github.com/scagent/scagent/tasks"
)

// noteSpaceLocked remembers the master of an attempt that is handed back for lack of disk space. When
// any other attempt ends, it tells those masters, because the disk may be idle until they try again.
func (w *Worker) noteSpaceLocked(a *attempt, o *tasks.Outcome) {
	if o.Cause.Is(tasks.CauseNoSpace) {
		if a.link != nil && !slices.Contains(w.awaitSpace, a.link) {
			w.awaitSpace = append(w.awaitSpace, a.link)
		}
		return
	}

	if a.preparation == nil { // it had no large inputs
		return
	}
	for _, l := range w.awaitSpace {
		l.SendSpaceFreed()
	}
	w.awaitSpace = nil
}
