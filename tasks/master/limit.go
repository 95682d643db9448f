package master

import (
	"cmp"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/limits"
	"github.com/scagent/scagent/tasks/schedule"
)

// A task with Options.Limits waits in package limits before it is queued, and takes its hold when the scheduler gives it
// a worker. limit_attempt.go follows that hold to the end of the attempt.

// taskLimits is the state of a task on its way to a worker. At most one of the fields is set.
type taskLimits struct {
	ticket *limits.Ticket // it waits for its limits, or is queued
	hold   *limits.Hold   // it has a worker, to which the attempt was not sent yet
}

// placement tells apart tasks that compete for different workers.
type placement struct {
	class *schedule.Class
	bound *schedule.Worker
}

func (t *task) hasLimits() bool { return t.run.Options.Limits != "" }

// limitsTextLocked returns the limits that are in force for r, in the format of Options.Limits.
func (r *Run) limitsTextLocked() string { return cmp.Or(r.changeLocked().Limits, r.Options.Limits) }

// limitsLocked returns the limits that are in force for r.
func (r *Run) limitsLocked() []tasks.Limit {
	parsed, _ := tasks.ParseLimits(r.limitsTextLocked()) // checked at the submission or change
	return parsed
}

func (t *task) ticket() *limits.Ticket {
	if t.extra == nil {
		return nil
	}
	return t.extra.limits.ticket
}

// waitsForLimits reports whether t, or its entry for a further attempt, waits outside the scheduler for its limits.
func (t *task) waitsForLimits() bool { return t.ticket() != nil && !t.ticket().IsCandidate() }

// awaitLimits takes t from the scheduler until its limits have room.
func (t *task) awaitLimits() {
	if t.open == nil {
		t.block(limitWait{})
		return
	}

	t.withdrawEntry()
	t.leaveLimits()
	t.vacateSeat()
	limitWait{}.add(t)
}

// leaveLimits gives up the ticket or the hold of t. The holds of its open attempts stay.
func (t *task) leaveLimits() {
	if t.extra == nil {
		return
	}

	l := t.extra.limits
	t.extra.limits = taskLimits{}
	if l.ticket != nil {
		l.ticket.Leave()
	}
	if l.hold != nil {
		l.hold.Release()
	}
}

// limitWait is the blocker of the tasks that wait for their limits.
type limitWait struct{}

func (limitWait) add(t *task) {
	rank := limits.Rank{Priority: t.run.Priority(), ID: t.ID}
	t.allocExtra().limits.ticket = t.run.m.limits.Enter(t, t.run.limitsTextLocked(), placement{t.Class, t.Bound}, rank)
}

func (limitWait) remove(t *task) {
	if t.waitsForLimits() { // a candidate keeps its ticket in the queue
		t.leaveLimits()
	}
}

func (limitWait) reason(t *task) *tasks.Wait {
	return &tasks.Wait{Code: tasks.WaitLimit, Limit: t.ticket().Awaited()}
}

// fullLimitReason returns a reason if a limit of t has filled up while t was queued, or else nil.
func (t *task) fullLimitReason() *tasks.Wait {
	if t.ticket() == nil {
		return nil
	}
	if use := t.ticket().Obstacle(); use != nil {
		return &tasks.Wait{Code: tasks.WaitLimit, Limit: use}
	}
	return nil
}

// admitLocked queues the next task whose limits have room, and reports whether there was one.
func (m *Master) admitLocked() bool {
	if !m.limits.Due() {
		return false
	}
	ticket := m.limits.Admit()
	if ticket == nil {
		return false
	}

	// A task enters its queue by its age. That search is bounded, so it cannot find the end of many candidates.
	t := ticket.Owner.(*task)
	byAge := !ticket.FollowsCandidates()

	if t.open == nil {
		t.move(destination{phase: life.Queued, again: byAge})
	} else {
		m.sched.Queue(&t.Task, byAge)
	}
	return true
}

// takeLimits is called when the scheduler has assigned t to w, and reports whether the task may go there. Otherwise the
// task waits for its limits again.
func (t *task) takeLimits(w *worker) bool {
	m := t.run.m
	if t.Worker != &w.Worker || t.Step != schedule.Assigned { // a rival has dealt with it already
		return false
	}

	if t.allocExtra().limits.hold != nil {
		return true
	}
	if t.yieldsToRival() || !m.limits.HasRoom(t.run.limitsLocked()) {
		t.awaitLimits()
		return false
	}

	t.leaveLimits()
	t.extra.limits.hold = m.limits.Take(t.run.limitsLocked())
	return true
}

// yieldsToRival leaves the last room of a limit to an earlier task that can start too. The scheduler has its own order,
// in which owners take turns, but a limit is first come, first served. It reports whether that task got the worker of t.
func (t *task) yieldsToRival() bool {
	if t.ticket() == nil { // a straggler, which gets only what nobody wants
		return false
	}

	for _, ticket := range t.ticket().Rivals() {
		rival := ticket.Owner.(*task)
		switch {
		case rival.ticket() != ticket: // an earlier rival has dealt with it
		case rival.Worker != nil:
			rival.takeLimits(ownerOf(rival.Worker))
		case ticket.Obstacle() == nil && t.run.m.sched.Replace(&t.Task, &rival.Task):
			return true
		}
	}
	return false
}

// limitsHaveRoom reports whether the limits of t allow a further attempt now.
func (t *task) limitsHaveRoom() bool {
	return !t.hasLimits() || t.run.m.limits.HasRoom(t.run.limitsLocked())
}
