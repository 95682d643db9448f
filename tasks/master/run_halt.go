package master

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
)

// halt says why the master has stopped a run. The results of its cancelled tasks repeat that.
type halt struct {
	text  string
	cause *tasks.Cause
}

// beginHaltLocked lets no more tasks of r start. The caller cancels them.
func (r *Run) beginHaltLocked(code tasks.CauseCode, text string) {
	r.allocExtraLocked().halt = halt{text, &tasks.Cause{Code: code}}
	r.moveLocked(life.RunHalting)
}

// haltLocked returns the zero value unless the master has stopped r.
func (r *Run) haltLocked() halt {
	if r.extra == nil {
		return halt{}
	}
	return r.extra.halt
}

// haltIfReachedLocked halts r, which is open, if its condition is true.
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
	r.m.after(0, func() { // the end of a task is not complete yet
		if pace.Halt.Now {
			r.cancelLocked(tasks.StopCancel)
		} else {
			r.dropLocked()
		}
	})
}
