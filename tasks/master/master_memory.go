package master

import (
	"slices"

	"github.com/google/btree"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/master/internal/output"
	"github.com/scagent/scagent/tasks/master/internal/retention"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/wire"
)

// store indexes the tasks and runs that are in memory. Master.mu guards it.
type store struct {
	cfg   *Config
	tasks map[tasks.ID]*task
	// runs indexes the runs by id. To save memory with millions of runs, it omits single-task runs
	// whose task id directly follows the run id. store.run finds those through their task.
	runs map[tasks.ID]*Run
	// lists contains the queued, running and ended tasks. It omits ephemeral tasks, and ended tasks
	// that are listed from the journal instead.
	lists [3]sortedTasks
	// ended contains the ended tasks that are still in memory, oldest first. The oldest are removed
	// when there are too many, or they use too much memory.
	ended      []*task
	endedBytes int64
}

func newStore(cfg *Config) store {
	return store{
		cfg:   cfg,
		tasks: map[tasks.ID]*task{},
		runs:  map[tasks.ID]*Run{},
		lists: [3]sortedTasks{newSortedTasks(), newSortedTasks(), newSortedTasks()},
	}
}

// addRun indexes r. Its tasks must already be in the store.
func (s *store) addRun(r *Run) {
	if len(r.tasks) != 1 || r.tasks[0].ID != taskid.Follow(r.id) {
		s.runs[r.id] = r
	}
}

// run returns the run with the id, or nil.
func (s *store) run(id tasks.ID) *Run {
	if r := s.runs[id]; r != nil {
		return r
	}
	if t := s.tasks[taskid.Follow(id)]; t != nil && t.run.id == id && !t.run.Options.Ephemeral {
		return t.run
	}
	return nil
}

// attempt returns the open attempt k, if it is on the node at the other end of l. Otherwise it returns nil: any node
// can guess the ids of tasks.
func (s *store) attempt(l *wire.Link, k wire.Key) *attempt {
	return s.tasks[k.Task].attemptAt(l, k.N)
}

// attemptAt returns the open attempt of t with the given number, if l is a link that may report on
// it. Otherwise it returns nil. t may be nil.
func (t *task) attemptAt(l *wire.Link, number uint32) *attempt {
	if t == nil {
		return nil
	}

	a := t.attemptNumbered(number)
	if a == nil || a.seat.Worker.ID != l.Peer().Node || t.distrusts(a.seat.Worker, l) {
		return nil
	}
	return a
}

// Indexes of store.lists.
const (
	queuedList = iota
	runningList
	endedList
)

// listOf returns the index in store.lists of the tasks in a state.
func listOf(s tasks.State) int {
	switch s {
	case tasks.StateQueued:
		return queuedList
	case tasks.StateRunning:
		return runningList
	}
	return endedList
}

// endedOverhead is the memory of an ended task apart from its output and value.
const endedOverhead = 1 << 10

// keepEnded adds t, which has just ended, to the ended tasks, and enforces the limits.
func (s *store) keepEnded(t *task) {
	if t.run.Options.Ephemeral || t.outputOnDisk {
		s.forget(t)
		return
	}

	s.ended = append(s.ended, t)
	s.endedBytes += t.weight()

	n := 0
	for n < len(s.ended)-1 && (len(s.ended)-n > s.cfg.MaxKept || s.endedBytes > s.cfg.MaxKeptBytes) {
		s.endedBytes -= s.ended[n].weight()
		s.forget(s.ended[n])
		s.ended[n] = nil
		n++
	}
	s.ended = s.ended[n:]
}

// forgetItem removes the tasks of a retention item from memory, after the item was removed from the
// disk.
func (s *store) forgetItem(e *retention.Item) {
	if e.Blocks == nil && !slices.ContainsFunc(e.Tasks, func(id tasks.ID) bool { return s.tasks[id] != nil }) {
		return
	}

	s.ended = slices.DeleteFunc(s.ended, func(t *task) bool {
		if t.run.id != e.ID && t.ID != e.ID {
			return false
		}
		s.endedBytes -= t.weight()
		s.forget(t)
		return true
	})
}

// forget removes t. It releases the files of an ephemeral task; other files stay with the retention.
func (s *store) forget(t *task) {
	if t.result != nil && t.run.Options.Ephemeral {
		eachFile(t.result.Outputs, s.cfg.Contents.Release)
	}
	t.unloadOutput()
	t.forgetPastOutputs()

	if !t.run.durable && !t.run.Options.Ephemeral {
		s.cfg.History.Add(history.Event{Name: history.Forgotten, Tasks: []tasks.ID{t.ID}})
	}

	if !t.run.Options.Ephemeral {
		s.lists[listOf(t.state())].Delete(t)
	}
	delete(s.tasks, t.ID)
	t.run.inMemory--
	t.run.forgetIfEndedLocked()
}

// weight returns the memory that t, which has ended, takes.
func (t *task) weight() int64 {
	return endedOverhead + output.Bytes(t.result) + t.pastOutputs().bytes()
}

// sortedTasks is a set of tasks in the order of their ids. Master.mu guards it.
type sortedTasks struct{ *btree.BTreeG[*task] }

// treeDegree is the B-tree degree that makes insertion and deletion fastest.
const treeDegree = 32

func newSortedTasks() sortedTasks {
	return sortedTasks{btree.NewG(treeDegree, func(a, b *task) bool { return compareTasks(a, b) < 0 })}
}

func compareTasks(a, b *task) int { return a.ID.Compare(b.ID) }

// walk calls each(t) for the tasks whose ids are above from, in ascending order, until each returns
// false. With down, it uses the tasks below from, in descending order. If from is zero, it uses all
// tasks.
func (o sortedTasks) walk(from tasks.ID, down bool, each func(*task) bool) {
	pivot := &task{}
	pivot.ID = from

	others := func(t *task) bool { return t.ID == from || each(t) }
	switch {
	case !down:
		o.AscendGreaterOrEqual(pivot, others)
	case from.IsZero():
		o.Descend(each)
	default:
		o.DescendLessOrEqual(pivot, others)
	}
}
