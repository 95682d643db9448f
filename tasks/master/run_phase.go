package master

import (
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
)

// moveLocked is the only function that changes the phase of r.
func (r *Run) moveLocked(to life.RunPhase) {
	if err := life.RunPhases.Use(r.phase, to); err != nil {
		r.m.noteBadMoveLocked(r.id, err)
	}

	wasOpen := r.phase.IsOpen()
	r.phase = to

	switch {
	case to.IsOpen() && !wasOpen:
		r.m.backlog.addLocked(r)
	case wasOpen && !to.IsOpen():
		r.m.backlog.removeLocked(r)
	}

	if to == life.RunEnded {
		r.endStartLocked()
		r.releaseResultsLocked()
		r.m.sched.Ended(&r.Group)
		r.withdrawLocked()
		r.saveSetupLogsLocked()
		r.ledger.retain(r)
		r.forgetIfEndedLocked()
	}
}

// openLocked makes a newly accepted or restored run pending or active. It ends the run at once if
// all its tasks have already ended.
func (r *Run) openLocked() {
	r.m.addNameLocked(r.id, r.Options)
	if !r.isLabelledLate() {
		r.addLabelLocked()
	}

	if rec := r.startRecordLocked(); rec != nil && rec.Pending {
		r.moveLocked(life.RunPending)
	} else {
		r.moveLocked(life.RunActive)
	}
	r.endIfDoneLocked()
}

// endIfDoneLocked ends an open run that gets no more tasks, if all its tasks have ended.
func (r *Run) endIfDoneLocked() {
	if r.phase.IsOpen() && r.sealed && r.ended == r.count {
		r.moveLocked(life.RunEnded)
	}
}

// hasEndedLocked reports whether nothing more will happen to r.
func (r *Run) hasEndedLocked() bool { return r.phase >= life.RunEnded }

func (r *Run) hasEnded() bool {
	r.m.mu.Lock()
	defer r.m.mu.Unlock()

	return r.hasEndedLocked()
}

// forgetIfEndedLocked removes r from the index if it has ended and none of its tasks is in memory.
func (r *Run) forgetIfEndedLocked() {
	if !r.hasEndedLocked() || r.inMemory > 0 {
		return
	}

	delete(r.m.runs, r.id)
	if !r.durable {
		r.m.keys.forgetLocked(r.id)
	}
	if !r.durable && !r.Options.Ephemeral && r.m.retention.Item(r.id) == nil {
		r.m.labels.remove(r.id)
		r.m.names.Remove(r.id, tasks.Removal{At: time.Now(), Reason: tasks.RemovedForNumber}, r.m.cfg.Clock.Now())
	}
}
