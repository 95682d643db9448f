package master

import (
	"cmp"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/limits"
	"github.com/scagent/scagent/tasks/schedule"
)

// A task with Options.Limits first waits in package limits with a ticket, and is then queued. When
// the scheduler assigns it a worker, it takes a limits.Hold, which counts against its limits.
// limit_attempt.go manages that hold until the attempt ends.

// taskLimits is the state of a task's shared limits before its attempt is sent. At most one field
// is set.
type taskLimits struct {
	ticket *limits.Ticket // set while it waits for its limits or is queued
	hold   *limits.Hold   // set once it has a worker, until the attempt is sent
}

// placement identifies the workers that a task competes for. Package limits keeps a separate queue
// for each placement.
type placement struct {
	class *schedule.Class
	bound *schedule.Worker
}

func (t *task) hasLimits() bool { return t.run.Options.Limits != "" }

// limitsTextLocked returns the limits that are in force for r, in the format of Options.Limits.
func (r *Run) limitsTextLocked() string { return cmp.Or(r.changeLocked().Limits, r.Options.Limits) }

// limitsLocked returns the limits that are in force for r.
func (r *Run) limitsLocked() []tasks.Limit {
	parsed, _ := tasks.ParseLimits(r.limitsTextLocked()) // validated at the submission or change
	return parsed
}

func (t *task) ticket() *limits.Ticket {
	if t.extra == nil {
		return nil
	}
	return t.extra.limits.ticket
}

// waitsForLimits reports whether the next attempt of t is waiting outside the scheduler for its
// shared limits.
func (t *task) waitsForLimits() bool { return t.ticket() != nil && !t.ticket().IsCandidate() }

// awaitLimits removes t from the scheduler until its shared limits allow another task.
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

// leaveLimits releases the ticket or hold for the next attempt of t. Its open attempts keep their
// own holds.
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
	if t.waitsForLimits() { // an admitted task keeps its ticket while it is queued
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

// admitLocked queues the next task that its shared limits allow, and reports whether there was one.
func (m *Master) admitLocked() bool {
	if !m.limits.Due() {
		return false
	}
	ticket := m.limits.Admit()
	if ticket == nil {
		return false
	}

	// A task is normally inserted into its queue by age. That search is bounded, so it wouldn't get
	// past a long series of admitted tasks.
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
	if t.Worker != &w.Worker || t.Step != schedule.Assigned { // yieldsToRival has already handled it for another task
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

// yieldsToRival leaves the last free unit of a limit to an earlier task that could also start. This
// is needed because limits are first come, first served, while the scheduler lets owners take
// turns. It reports whether the earlier task took over the worker of t.
func (t *task) yieldsToRival() bool {
	if t.ticket() == nil { // a hedged attempt, which only gets capacity that nobody else wants
		return false
	}

	for _, ticket := range t.ticket().Rivals() {
		rival := ticket.Owner.(*task)
		switch {
		case rival.ticket() != ticket: // it was already handled along with an earlier rival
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
