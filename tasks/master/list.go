package master

import (
	"errors"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// pageTasks is how many tasks a list reads before it releases the lock for a moment.
const pageTasks = 256

// List returns at most limit tasks after the given id (zero: from the first), in order of submission.
// With states, it only returns tasks in one of these states. The results have no output, values and
// files; Task returns those.
func (m *Master) List(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	l := listing{m: m, after: after, states: states, limit: limit}
	return l.results()
}

// Newest is List, but it returns the last limit tasks instead of the first.
func (m *Master) Newest(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	l := listing{m: m, after: after, states: states, limit: limit, newest: true}
	return l.results()
}

// Before is Newest for the tasks before the given id (zero: all tasks).
func (m *Master) Before(before tasks.ID, states []tasks.State, limit int) []tasks.Result {
	l := listing{m: m, before: before, states: states, limit: limit, newest: true}
	return l.results()
}

// listing is the query of a list. Its cost depends on what it returns, not on how many tasks are in
// other states.
type listing struct {
	m *Master

	owner  ownerFilter
	after  tasks.ID
	states []tasks.State
	limit  int
	newest bool     // start with the last task
	before tasks.ID // with newest, only tasks before this one; zero: all
}

func (l *listing) wants(s tasks.State) bool {
	return len(l.states) == 0 || slices.Contains(l.states, s)
}

// includes reports whether id is in the range of the listing.
func (l *listing) includes(id tasks.ID) bool {
	return id.Compare(l.after) > 0 && (l.before.IsZero() || id.Compare(l.before) < 0)
}

// from returns the id after which the listing starts.
func (l *listing) from() tasks.ID {
	if l.newest {
		return l.before
	}
	return l.after
}

// sortAndLimit sorts items in the direction of the listing, and returns the first ones. Of items with the same id, it
// keeps the first.
func sortAndLimit[T any](l *listing, list []T, id func(T) tasks.ID) []T {
	slices.SortStableFunc(list, func(a, b T) int {
		if l.newest {
			a, b = b, a
		}
		return id(a).Compare(id(b))
	})

	list = slices.CompactFunc(list, func(a, b T) bool { return id(a) == id(b) })
	return list[:min(len(list), l.limit)]
}

// results returns the tasks that the listing asks for, in order of submission.
func (l *listing) results() []tasks.Result {
	if l.limit <= 0 {
		return nil
	}

	// This order misses no task: one that ends after the first list was made is in the second.
	waiting := l.waiting()
	open := l.inMemory()
	ended := l.ended()

	rs := sortAndLimit(l, slices.Concat(ended, open, waiting), func(r *tasks.Result) tasks.ID { return r.ID })
	if l.newest {
		slices.Reverse(rs)
	}

	list := make([]tasks.Result, len(rs))
	for i, r := range rs {
		list[i] = *trimForList(r)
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
			return more && n < 4*pageTasks
		})
		more = more && n == 4*pageTasks
		m.mu.Unlock()
	}
}

// inMemory lists tasks that have not ended, and others that are not in the journal.
func (l *listing) inMemory() (rs []*tasks.Result) {
	m := l.m
	waits := map[*schedule.Class]*tasks.Wait{}
	for from := l.from(); len(rs) < l.limit; {
		m.mu.Lock()
		ts := l.nextLocked(from, min(pageTasks, l.limit-len(rs)))
		m.mu.Unlock()
		if len(ts) == 0 {
			break
		}

		from = ts[len(ts)-1].ID
		for _, a := range m.snapshots(ts, waits) {
			rs = append(rs, a.Result)
		}
	}
	return rs
}

// nextLocked returns the next n tasks after from that l wants.
func (l *listing) nextLocked(from tasks.ID, n int) []*task {
	var ts []*task
	for i := range l.m.lists {
		had := len(ts)
		l.m.lists[i].walk(from, l.newest, func(t *task) bool {
			if !l.includes(t.ID) {
				return false
			}
			if !l.wants(t.state()) {
				return i == endedList // the others are in another state too
			}
			if t.run.phase != life.RunAccepting && l.owner.selects(t.run.Options.Owner) {
				ts = append(ts, t)
			}
			return len(ts)-had < n
		})
	}

	next := listing{newest: l.newest, limit: n}
	return sortAndLimit(&next, ts, func(t *task) tasks.ID { return t.ID })
}

// ended lists ended tasks in the journal.
func (l *listing) ended() (rs []*tasks.Result) {
	m := l.m
	s := record.Scanner{Reader: m.cfg.Journal}
	for _, id := range l.endedIDsOfOwner(&s) {
		r, _, err := m.archive.task(id)
		if err == nil {
			rs = append(rs, trimForList(r))
		} else if !errors.Is(err, tasks.ErrUnknown) && !errors.Is(err, record.ErrFormat) { // otherwise removed meanwhile, or from another version
			s.Note(err)
		}
	}

	if s.Err != nil {
		m.cfg.log().Error("tasks: the journal cannot be read", logs.Quoted("error", s.Err))
	}
	return rs
}

// trimForList removes the parts of a result that lists do not show, and returns r.
func trimForList(r *tasks.Result) *tasks.Result {
	r.LastLine = r.Said()
	r.Stdout = nil
	r.Stderr = nil
	r.Order = nil
	r.Value = nil
	r.Load = nil
	r.Outputs = nil
	r.Temp = nil
	r.Steps = nil
	r.Past = nil
	r.Origin = nil
	return r
}

// snapshot is the state of a task at some time.
type snapshot struct {
	*tasks.Result
	outputOnDisk bool // the result lacks the output, which is in the journal
}

// snapshots returns the states of tasks. waits, which may be nil, is that of schedule.Scheduler.Wait.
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
			all[i].Timeout = t.run.Options.Timeout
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

// waiting lists waiting tasks.
func (l *listing) waiting() (rs []*tasks.Result) {
	m := l.m
	if !l.wants(tasks.StateQueued) {
		return nil
	}

	var blocks []retention.Block
	m.mu.Lock()
	for _, b := range m.waitingBatchesLocked() {
		if l.owner.selects(b.Options.Owner) {
			blocks = append(blocks, b.stored.notLoaded()...)
		}
	}
	m.mu.Unlock()

	slices.SortFunc(blocks, func(a, b retention.Block) int { return a.First.Compare(b.First) })
	if l.newest {
		slices.Reverse(blocks)
	}

	for _, block := range blocks {
		for n := range block.Len {
			if l.newest {
				n = block.Len - 1 - n
			}
			id := block.First.Plus(n)
			if !l.includes(id) {
				continue
			}

			r, _, err := m.archive.task(id) // after a restart, some tasks of a block may have ended
			if err == nil && r.State == tasks.StateQueued {
				rs = append(rs, r)
			}
			if err != nil || len(rs) == l.limit {
				return rs
			}
		}
	}
	return rs
}
