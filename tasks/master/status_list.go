package master

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/ownership"
	"github.com/scagent/scagent/tasks/master/internal/archive"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// List returns at most limit tasks after the given id (zero: from the first), in order of submission.
// With states, it only returns tasks in one of these states. The results have no output, values and
// files; Task returns those.
func (m *Master) List(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return m.list(archive.Query{After: after, States: states, Limit: limit})
}

// Newest is like List, but returns the last limit tasks instead of the first.
func (m *Master) Newest(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return m.list(archive.Query{After: after, States: states, Limit: limit, Newest: true})
}

// Before is like Newest, but only returns tasks before the given id. A zero id selects all tasks.
func (m *Master) Before(before tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return m.list(archive.Query{Before: before, States: states, Limit: limit, Newest: true})
}

func (m *Master) list(q archive.Query) []tasks.Result {
	list, err := m.archive.List(q)
	if err != nil {
		m.cfg.log().Error("tasks: the journal cannot be read", logs.Quoted("error", err))
	}
	return list
}

// walkPages calls each(t) for the tasks of o, the last first, until each returns false. It releases the
// lock after each page.
func (m *Master) walkPages(o sortedTasks, each func(*task) bool) {
	for from, more := (tasks.ID{}), true; more; {
		n := 0
		more = false

		m.mu.Lock()
		o.walk(from, true, func(t *task) bool {
			n++
			from = t.ID
			more = each(t)
			return more && n < 4*archive.PageTasks
		})
		more = more && n == 4*archive.PageTasks
		m.mu.Unlock()
	}
}

// snapshot is the state of a task at some time.
type snapshot struct {
	*tasks.Result
	outputOnDisk bool // the result lacks the output, which is in the journal
}

// snapshots returns the current states of ts. waits caches the reasons for waiting by class, and
// may be nil.
func (m *Master) snapshots(ts []*task, waits map[*schedule.Class]*tasks.Wait) []snapshot {
	all := make([]snapshot, len(ts))
	specs := make([][]byte, len(ts))

	m.mu.Lock()
	for i, t := range ts {
		r := t.resultSoFar()
		all[i] = snapshot{&r, t.outputOnDisk}
		if t.result == nil {
			all[i].Name = t.run.Options.Name
			all[i].Past = t.past()
			specs[i] = t.Spec
			setWait(&r, t.waitReason(waits))
			r.Phase = t.preparationPhase()
			all[i].Timeout = t.options().Timeout
			all[i].Stopping = t.stopping()
			if t.stopping() {
				all[i].CancelledBy = t.cancelledBy()
			}
		}
	}
	m.mu.Unlock()

	// Decoding takes time, so it runs without the lock.
	for i, spec := range specs {
		if spec != nil {
			all[i].Line, all[i].Input, all[i].Environment = wire.Describe(spec)
		}
	}
	return all
}

// Owned lists the runs and tasks of a single owner.
type Owned struct {
	m     *Master
	owner archive.OwnerFilter
}

// OwnedBy returns a view that only lists the jobs that belong to who.
func (m *Master) OwnedBy(who ownership.Identity) Owned {
	if who.Node == m.cfg.Node { // this node submitted all jobs here, so lists needn't read the submissions to check
		who.Node = ""
	}
	return Owned{m, archive.OwnerFilter{Identity: &who}}
}

// Runs is like Master.Runs, but only returns the owner's runs.
func (o Owned) Runs(limit int) []Summary { return o.m.runsOf(o.owner, limit) }

// List is like Master.List, but only returns the owner's tasks.
func (o Owned) List(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return o.m.list(archive.Query{Owner: o.owner, After: after, States: states, Limit: limit})
}

// Newest is like Master.Newest, but only returns the owner's tasks.
func (o Owned) Newest(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return o.m.list(archive.Query{Owner: o.owner, After: after, States: states, Limit: limit, Newest: true})
}

// Before is like Master.Before, but only returns the owner's tasks.
func (o Owned) Before(before tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return o.m.list(archive.Query{Owner: o.owner, Before: before, States: states, Limit: limit, Newest: true})
}
