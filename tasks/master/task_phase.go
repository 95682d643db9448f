package master

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
)

// destination is the next phase of a task, with what that phase needs.
type destination struct {
	phase   life.Phase
	blocker blocker       // for Blocked
	again   bool          // for Queued: the task was queued before, and returns to its place
	result  *tasks.Result // for Ended
}

// move is the only function that changes the phase of t. It updates the queues, the counters and the followers.
func (t *task) move(to destination) {
	from, was := t.phase, t.state()
	if err := life.Phases.Use(from, to.phase); err != nil {
		t.run.m.noteBadMoveLocked(t.ID, err)
	}

	t.leave(to.phase)
	if to.phase != life.Queued && !to.phase.HasAttempts() {
		t.endLastTurn()
	}

	t.phase = to.phase
	t.result = to.result
	if to.phase != life.Ending { // clients see the earlier state until the end is recorded
		t.Running = to.phase == life.Running
	}

	is := t.state()
	if is != was {
		t.recount(was, is)
	}
	t.arrive(to)

	staysInMemory := from != life.Absent && to.phase != life.Absent
	isAccepted := from == life.Accepting && to.phase != life.Ending
	if staysInMemory && (is != was || isAccepted) {
		t.notify()
	}
}

// leave removes t from the data structures of its current phase, unless the next phase still needs
// them.
func (t *task) leave(next life.Phase) {
	if t.phase == life.Blocked {
		t.leaveBlocker()
	}

	switch {
	case t.phase == life.Absent:
	case t.phase.IsBeforeQueue():
		t.referToWorker(-1)
	case next.HasAttempts():
	case next == life.Ending && t.open != nil && t.open.hasRun(): // its worker waits for the ack
		t.withdrawEntry()
	default:
		for a := range t.attempts {
			a.close()
		}
		t.run.m.sched.Release(&t.Task)
		t.leaveLimits()
	}
}

// arrive adds t to the data structures of its new phase.
func (t *task) arrive(to destination) {
	m := t.run.m
	if to.phase.IsBeforeQueue() {
		t.referToWorker(1)
	}

	switch to.phase {
	case life.Accepting, life.Restoring:
		m.tasks[t.ID] = t
		t.run.inMemory++
		m.sched.Enter(t.Class)
	case life.Absent:
		delete(m.tasks, t.ID)
		t.run.inMemory--
		m.sched.Leave(t.Class)
		t.releaseContents()
	case life.Blocked:
		t.joinBlocker(to.blocker)
	case life.Queued:
		m.sched.Queue(&t.Task, to.again)
	case life.Ended:
		t.settle()
	}
}

// referToWorker adds n to the references that keep the worker of a bound task in memory.
func (t *task) referToWorker(n int) {
	if w := t.bound(); w != nil {
		w.refs += n
		t.run.m.sched.Wake(t.Bound)
	}
}

// state returns the phase as clients see it. It is "" for a task that is not in memory.
func (t *task) state() tasks.State {
	switch {
	case t.phase == life.Absent:
		return ""
	case t.phase == life.Ended:
		return t.result.State
	case t.Running:
		return tasks.StateRunning
	}
	return tasks.StateQueued
}

// hasEnded reports whether the result of t is decided. It may still be on its way to the journal.
func (t *task) hasEnded() bool { return t.phase >= life.Ending }

// recount updates lists and counters when t enters another state; "" is no state. Ephemeral
// tasks are in no list.
func (t *task) recount(was, is tasks.State) {
	m := t.run.m
	m.figures.move(was, is)
	t.run.set.moved(t, was, is)
	if t.run.Options.Ephemeral {
		return
	}

	if was != "" {
		m.lists[listOf(was)].Delete(t)
	}
	onlyJournalLists := is.Final() && t.run.storesFirst
	if is != "" && !onlyJournalLists {
		m.lists[listOf(is)].ReplaceOrInsert(t)
	}

}

// notify reports the new state of t to the run's followers, to callers that wait for results, and
// to Config.Changed. The web page, scagent top and hooks get their updates through Config.Changed.
func (t *task) notify() {
	r, state := t.run, t.state()
	if !r.Options.Ephemeral {
		r.m.cfg.Changed(t.resultSoFar())
	}

	if state.Final() {
		r.taskEndedLocked(t)
	}
	if state != tasks.StateQueued {
		r.followers.wake(t)
	}
}

// noteBadMoveLocked logs a phase transition that the transition table doesn't allow. Only a bug can
// cause one.
func (m *Master) noteBadMoveLocked(id tasks.ID, err error) {
	m.badMove = err
	m.cfg.log().Error("tasks: unexpected transition", "id", id, "err", err)
}
