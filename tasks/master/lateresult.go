package master

import (
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/output"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// The worker of a lost attempt may still run it, and send its result late. This result counts if it
// is a success, if it arrives before any other result of the task, and if its output is complete.

// lateOutput is the output of a lost attempt. The worker sends it again on each new link,
// from the first byte that it still has.
type lateOutput struct {
	output.Attempt
	link *wire.Link
}

// lostAttempt is an attempt whose worker was lost.
type lostAttempt struct {
	attempt uint32
	node    string // id of the worker
}

// lostAttempts has the lost attempts of a task, whose workers may still send output and results. Master.mu guards it.
type lostAttempts struct {
	list []lostAttempt
	late map[lostAttempt]*lateOutput // the output that they have sent since
}

// has reports whether the node at the other end of l had attempt k, which is lost. Any
// node can guess the ids of tasks, so results of other nodes are ignored.
func (la *lostAttempts) has(l *wire.Link, k wire.Key) bool {
	return slices.Contains(la.list, lostAttempt{k.N, l.Peer().Node})
}

// addOutput stores the output of a lost attempt. A worker sends at most wire.Window bytes of it.
func (la *lostAttempts) addOutput(l *wire.Link, k wire.Key, s wire.Stream, b []byte) {
	if !la.has(l, k) {
		return
	}

	which := lostAttempt{k.N, l.Peer().Node}
	o := la.late[which]
	if o == nil || o.link != l {
		o = &lateOutput{Attempt: output.Attempt{N: k.N}, link: l}
		if la.late == nil {
			la.late = map[lostAttempt]*lateOutput{}
		}
		la.late[which] = o
	}

	if o.Received <= wire.Window {
		o.Add(s, b, true)
	}
}

// takeOutput removes and returns the output of a lost attempt. wrote is its full size in bytes, and current is the output
// that the task has, or nil. It also returns whether the output is complete and no other attempt has written any.
func (la *lostAttempts) takeOutput(l *wire.Link, k wire.Key, wrote uint64, current *output.Attempt) (o *output.Attempt, complete bool) {
	which := lostAttempt{k.N, l.Peer().Node}
	late := la.late[which]
	delete(la.late, which)

	switch {
	case current != nil && current.Received > 0 && current.N != k.N:
		return nil, false
	case current != nil && current.Received == wrote:
		return current, true
	case late != nil && late.link == l && late.Received == wrote:
		return &late.Attempt, true
	}
	return nil, wrote == 0
}

// handleLate handles the result of a lost attempt. A success ends the task, because another
// attempt could only repeat it. The result is dropped if some of its output is missing, or if another
// attempt has written output.
func (t *task) handleLate(l *wire.Link, k wire.Key, o *tasks.Outcome) {
	m := t.run.m
	defer func() { m.recorder.ackLocked(t, l, k, weigh(o)) }()

	if t.extra == nil || !t.extra.lost.has(l, k) {
		m.cfg.log().Debug("tasks: result of an attempt that the node never had", "task", t.ID, "attempt", k.N, "node", l.Peer().Node)
		return
	}

	written, complete := t.extra.lost.takeOutput(l, k, uint64(o.StdoutBytes+o.StderrBytes), t.output)
	w := m.roster.workers[l.Peer().Node]
	taken := t.Elsewhere(l.Peer().Node) // another task of the run has gone to w meanwhile
	usable := o.Code == tasks.OK && !t.run.Options.AtMostOnce() && !hasFiles(o) && complete
	if !usable || taken || t.Step == schedule.Ending {
		m.cfg.log().Info("tasks: late result dropped", "task", t.ID, "attempt", k.N, "current", t.attempt)
		if t.Step != schedule.Ending && k.N == t.attempt { // no other attempt was sent, and the worker forgets this one
			m.recorder.retryLocked(t)
		}
		return
	}

	if t.worker() != nil && t.worker().link != nil && t.Step > schedule.Recording {
		t.worker().link.SendCancel(t.key(), tasks.StopSuperfluous)
	}

	t.adoptAttempt(k.N)
	m.sched.Release(&t.Task)
	t.attempt = k.N
	t.output = written
	t.extra.resultFrom = w
	m.sched.SetApart(&t.Task, l.Peer().Node)
	t.run.followers.updateWindow(t)
	t.end(tasks.StateDone, o)
}
