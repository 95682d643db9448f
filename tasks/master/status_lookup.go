package master

import (
	"errors"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/output"
	"github.com/scagent/scagent/tasks/observe/history"
)

// Task returns the state of a task and, once it has ended, its result. It returns
// ErrUnknown for an unknown id.
func (m *Master) Task(id tasks.ID) (tasks.Result, error) {
	loaded := m.loadedBlocks.Load()
	r, err := m.readTask(id)

	// The task may have been loaded into memory while the journal was being read. The journal may
	// then have shown its result too early, or no result, which looks like a cancelled task. In
	// both cases the task is no longer only on disk, so a second read is correct.
	if err == nil && r.State.Final() && m.loadedBlocks.Load() != loaded {
		r, err = m.readTask(id)
	}
	if err != nil {
		return tasks.Result{}, err
	}

	m.historyAnswered(r)
	return m.addCheckpoint(*r), nil
}

// readTask returns a task from memory or, if that lacks the task or its output, from the journal.
func (m *Master) readTask(id tasks.ID) (*tasks.Result, error) {
	m.mu.Lock()
	t := m.tasks[id]
	m.mu.Unlock()

	if t != nil {
		if a := m.snapshots([]*task{t}, nil)[0]; !a.outputOnDisk {
			return a.Result, nil
		}
	}

	r, _, err := m.archive.Task(id)
	return r, err
}

// historyAnswered adds to the history that a client received the final result r. It is not called for
// lists, which only show the states of thousands of tasks.
func (m *Master) historyAnswered(r *tasks.Result) {
	if m.cfg.History.On() && r.State.Final() {
		m.cfg.History.Add(history.Event{Name: history.Answered, Task: r.ID, State: r.State, Hash: history.Hash(&r.Outcome)})
	}
}

// Run returns the run with the id, from memory or from the journal. It returns ErrUnknown if the run
// is in neither.
func (m *Master) Run(id tasks.ID) (*Run, error) {
	m.mu.Lock()
	r := m.store.run(id)
	m.mu.Unlock()
	if r != nil {
		return r, nil
	}
	return m.storedRun(id)
}

// runOf looks up id as a run, and then as a task. For a task, it returns both the task and its run.
// The task is returned even if its run is unknown.
func (m *Master) runOf(id tasks.ID) (r *Run, only *tasks.Result, err error) {
	if r, err = m.Run(id); !errors.Is(err, tasks.ErrUnknown) {
		return r, nil, err
	}

	t, err := m.Task(id)
	if err != nil {
		return nil, nil, err
	}
	r, err = m.Run(t.Run)
	return r, &t, err
}

// find returns the run and the task that id refers to. If id refers to a run, the task is nil.
func (m *Master) find(id tasks.ID) (*Run, *task, error) {
	if err := m.loadTask(id); err != nil {
		return nil, nil, err
	}

	m.mu.Lock()
	t := m.tasks[id]
	m.mu.Unlock()
	if t != nil {
		return t.run, t, nil
	}

	r, only, err := m.runOf(id)
	if err != nil || only == nil {
		return r, nil, err
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	switch {
	case only.Index < len(r.tasks):
		return r, r.tasks[only.Index], nil
	case !only.State.Final(): // its result is still being written
		return nil, nil, tasks.ErrUnknown
	}
	return r, r.endedTask(only), nil
}

// selectLocked returns all tasks of r that are in memory. If only isn't nil, it returns just that
// task.
func (r *Run) selectLocked(only *task) []*task {
	if only != nil {
		return []*task{only}
	}
	return r.tasksLocked()
}

// Follow attaches a follower to the run or the task with the id.
func (m *Master) Follow(id tasks.ID) (*Follower, error) {
	r, only, err := m.find(id)
	if err != nil {
		return nil, err
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	return r.followLocked(r.selectLocked(only), only == nil, true), nil
}

// endedTask creates an ended task of r from a stored result.
func (r *Run) endedTask(res *tasks.Result) *task {
	t := &task{run: r, phase: life.Ended, result: res, index: uint32(res.Index), attempt: res.Attempt, shown: res.Attempt, output: output.Of(res)}
	t.ID = res.ID
	t.Group = &r.Group
	t.Owner = t
	return t
}

// StoredTask returns a task of a durable batch as it was added, and how many tasks precede it.
func (r *Run) StoredTask(id tasks.ID) (t tasks.Task, position int, found bool) {
	m := r.m
	if r.batch == nil || !r.durable {
		return t, 0, false
	}

	t, _, _, err := m.archive.BlockTask(id)
	if err != nil { // its block may not be written yet
		m.syncBlocks(r.id)
		t, _, _, err = m.archive.BlockTask(id)
	}
	if err != nil {
		return t, 0, false
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	// Tasks that were never added to r are the last tasks of a retry round.
	for _, run := range append([]tasks.ID{r.id}, m.retention.RunsOf(r.id)[1:]...) {
		before, all, found := m.retention.Item(run).Locate(id)
		switch {
		case found && run == r.id:
			return t, before, true
		case found:
			return t, int(r.count) + r.batch.missingLocked() - (all - before), true
		}
	}
	return t, 0, false
}
