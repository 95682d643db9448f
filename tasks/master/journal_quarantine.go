package master

import (
	"fmt"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/wire"
)

const quarantineText = "the agent is still checking whether another host uses a copy of its state directory"

// quarantine is the state while the journal may be a copy of another live node's journal, see
// Config.MayBeCopy. It blocks the stored tasks, but lets calls run. Master.mu guards it.
//
// Calls only run on this node's own worker. Any other worker would mistake a link from this node
// for a restart of the original node, and might drop the original's attempts.
type quarantine struct {
	hasCalls bool // a call was submitted, so the link to this node's own worker is in use
	blocked  sortedTasks
}

func (q *quarantine) add(t *task)    { q.blocked.ReplaceOrInsert(t) }
func (q *quarantine) remove(t *task) { q.blocked.Delete(t) }

func (q *quarantine) reason(*task) *tasks.Wait {
	return &tasks.Wait{Code: tasks.WaitAgent, Detail: quarantineText}
}

func (m *Master) beginQuarantine() {
	m.quarantine = &quarantine{blocked: newSortedTasks()}
	m.sched.Only = m.cfg.Node
}

// mayLinkLocked reports whether the master may use a link to a node yet.
func (m *Master) mayLinkLocked(node string) bool {
	return m.resumed || m.quarantine != nil && m.quarantine.hasCalls && node == m.cfg.Node
}

// isQuarantined reports whether t must not be offered to any worker yet.
func (t *task) isQuarantined() bool { return t.run.m.quarantine != nil && t.run.durable }

// linkOwnWorkerLocked connects to the own worker for a call during the quarantine. It doesn't wait
// for an assignment, because restored attempts may fill all slots until the worker has reported
// that they are gone.
func (m *Master) linkOwnWorkerLocked() {
	m.quarantine.hasCalls = true

	isOwn := func(l *wire.Link) bool { return l.Peer().Node == m.cfg.Node }
	for _, l := range m.early {
		if isOwn(l) && l.Err() == nil {
			m.upLocked(l)
		}
	}
	m.early = slices.DeleteFunc(m.early, isOwn)

	if w := m.roster.workers[m.cfg.Node]; w != nil {
		w.dial()
	}
}

// endQuarantineLocked releases the stored tasks, and opens the other workers to all tasks.
func (m *Master) endQuarantineLocked() {
	q := m.quarantine
	if q == nil {
		return
	}
	m.quarantine = nil
	m.sched.Only = ""

	for q.blocked.Len() > 0 {
		t, _ := q.blocked.Min()
		t.requeue()
	}

	for _, w := range m.roster.workers {
		m.sched.Wake(&w.Worker)
		if w.link != nil && !w.reattaching {
			w.offerAssigned()
		}
	}
}

// ExplainDelay adds the reason to the error of an operation that ran out of time, if stored jobs
// are still waiting because of Config.MayBeCopy. Otherwise it returns err unchanged.
func (m *Master) ExplainDelay(err error) error {
	m.mu.Lock()
	defer m.mu.Unlock()

	if m.quarantine == nil {
		return err
	}
	return fmt.Errorf("%w: %s; note: jobs wait for this check after a start on a new host or in a new container; hint: try again in a few seconds",
		err, quarantineText)
}
