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

// Filter selects jobs and tasks. An empty field matches all of them.
type Filter struct {
	Owner    ownership.Identity
	Key      string
	Function string // the name of a Go function
}

// View lists the jobs and tasks that pass a Filter.
type View struct {
	m     *Master
	owner archive.OwnerFilter
	label archive.Label
}

// View returns the lists for a filter.
func (m *Master) View(f Filter) View {
	v := View{m: m, label: archive.Label{Key: f.Key, Function: f.Function}}
	if f.Owner.Node == m.cfg.Node { // this node submitted all jobs here, so lists needn't read the submissions to check
		f.Owner.Node = ""
	}
	if f.Owner.Owner != "" {
		v.owner.Identity = &f.Owner
	}
	return v
}

// Runs is like Master.Runs, but only returns the owner's runs. To select by key or function, use
// Jobs.
func (v View) Runs(limit int) []Summary { return v.m.runsOf(v.owner, limit) }

// List is like Master.List, but applies the filter.
func (v View) List(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return v.list(archive.Query{After: after, States: states, Limit: limit})
}

// Newest is like Master.Newest, but applies the filter.
func (v View) Newest(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return v.list(archive.Query{After: after, States: states, Limit: limit, Newest: true})
}

// Before is like Master.Before, but applies the filter.
func (v View) Before(before tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return v.list(archive.Query{Before: before, States: states, Limit: limit, Newest: true})
}

func (v View) list(q archive.Query) []tasks.Result {
	q.Owner = v.owner
	q.Label = v.label
	return v.m.list(q)
}
