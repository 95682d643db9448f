package master

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
)

// halt explains why the master itself stopped a run. It is copied into the results of the run's
// cancelled tasks. Only the master decides to halt a run, and commands merely report it.
type halt struct {
	text  string
	cause *tasks.Cause
}

// beginHaltLocked prevents any more tasks of r from starting. The caller must cancel them.
func (r *Run) beginHaltLocked(code tasks.CauseCode, text string) {
	r.allocExtraLocked().halt = halt{text, &tasks.Cause{Code: code}}
	r.moveLocked(life.RunHalting)
}

// haltLocked returns why the master stopped r, or the zero value if it didn't.
func (r *Run) haltLocked() halt {
	if r.extra == nil {
		return halt{}
	}
	return r.extra.halt
}

// haltIfReachedLocked halts the open run r if its Pace.Halt condition is met.
func (r *Run) haltIfReachedLocked() {
	pace := r.Options.Pace
	if pace == nil || pace.Halt == (tasks.Halt{}) || r.phase == life.RunHalting {
		return
	}

	c, total := r.set.counts(r), -1
	if r.sealed {
		total = int(r.count) + r.extra.unsent
	}
	failed := c.Failed + c.Lost + r.extra.unsent
	text := pace.Halt.Reached(failed, failed+c.Done, total)
	if text == "" {
		return
	}

	r.beginHaltLocked(tasks.CauseHalted, text)
	r.m.after(0, func() { // deferred, because a task is still in the middle of ending
		if pace.Halt.Now {
			r.cancelLocked(tasks.StopCancel)
		} else {
			r.dropLocked()
		}
	})
}
