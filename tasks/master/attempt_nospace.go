package master

import (
	"time"

	"github.com/scagent/scagent/membership/backoff"
	"github.com/scagent/scagent/tasks/master/internal/life"
)

// spacePauses are the pauses after which a worker is offered the tasks that it has handed back for
// lack of disk space. The scheduler does that at once when one of this master's tasks ends there, but
// other masters' tasks and other programs free space too.
var spacePauses = backoff.Pauses{First: 250 * time.Millisecond, Max: 10 * time.Second}

// handleNoSpace requeues the task of a, whose files don't fit on its worker at the moment. This
// counts as neither an attempt nor a move.
func (a *attempt) handleNoSpace(isOvertaken bool) {
	w := a.worker()
	w.m.sched.HandedBack(&a.t.Task, a.seat, isOvertaken)
	a.finish(life.Verdict{Reason: life.NoSpace, Uncounted: true})

	if !w.offersSpace {
		w.offersSpace = true
		w.offerSpaceLater(1)
	}
}

// offerSpaceLater offers w the tasks that it has handed back after the nth pause, and so on until
// none is left.
func (w *worker) offerSpaceLater(n int) {
	w.m.after(spacePauses.Nth(n), func() {
		w.offersSpace = w.m.roster.workers[w.ID] == w && w.m.sched.OfferSpace(&w.Worker)
		if w.offersSpace {
			w.offerSpaceLater(n + 1)
		}
	})
}
