package master

import (
	"errors"
	"slices"
	"sync"
	"unique"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/master/internal/archive"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/wire"
)

// labels has the key and the function of every run that isn't ephemeral, so that a search needn't
// read the runs that it skips. It is rebuilt from the runs' records at each start. See also
// Run.isLabelledLate.
type labels struct {
	// mu guards byRun. Lock order: Master.mu, then labels.mu.
	mu    sync.RWMutex
	byRun map[tasks.ID]runLabel
}

type runLabel struct {
	archive.Label
	isBatch  bool // its function is unknown, because it has no task of its own
	isSingle bool // its only task has the id that follows the run's

	hasSucceeded bool // it has ended, and all its tasks are done
	isRetried    bool // a later round may have changed the states of its tasks
}

func (ls *labels) of(run tasks.ID) runLabel {
	ls.mu.RLock()
	defer ls.mu.RUnlock()
	return ls.byRun[run]
}

// add keeps the label that a run already has. A restored run is added again when it is opened, but
// may then lack the specs of its ended tasks.
func (ls *labels) add(run tasks.ID, l runLabel, round *tasks.Round) {
	ls.mu.Lock()
	defer ls.mu.Unlock()

	if ls.byRun == nil {
		ls.byRun = map[tasks.ID]runLabel{}
	}
	if _, isKnown := ls.byRun[run]; !isKnown {
		ls.byRun[run] = l
	}
	if round != nil {
		ls.changeLocked(round.Job, func(l *runLabel) { l.isRetried = true })
	}
}

func (ls *labels) noteSuccess(run tasks.ID) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.changeLocked(run, func(l *runLabel) { l.hasSucceeded = true })
}

func (ls *labels) changeLocked(run tasks.ID, change func(*runLabel)) {
	if l, isKnown := ls.byRun[run]; isKnown {
		change(&l)
		ls.byRun[run] = l
	}
}

func (ls *labels) remove(run tasks.ID) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	delete(ls.byRun, run)
}

// find returns the runs that may pass a filter and have a task in one of the states, in no
// particular order.
func (ls *labels) find(filter archive.Label, states []tasks.State) (runs []tasks.ID) {
	wantsDone := len(states) == 0 || slices.Contains(states, tasks.StateDone)

	ls.mu.RLock()
	defer ls.mu.RUnlock()

	for run, l := range ls.byRun {
		if isDone := l.hasSucceeded && !l.isRetried; isDone && !wantsDone {
			continue
		}

		if l.isBatch {
			l.Function = filter.Function
		}
		if filter.Matches(l.Label) {
			runs = append(runs, run)
		}
	}
	return runs
}

// isLabelledLate reports whether r gets its label only when its task ends. A long queue of single
// tasks would otherwise need a fifth more memory.
func (r *Run) isLabelledLate() bool {
	return r.batch == nil && r.count == 1 && r.Options.Round == nil && !r.Options.Ephemeral
}

// unlabelledRuns returns the runs that pass a filter, among those that may have no label yet.
func (m *Master) unlabelledRuns(filter archive.Label) (runs []tasks.ID) {
	m.mu.Lock()
	defer m.mu.Unlock()

	for _, t := range m.tasks {
		r := t.run
		if !r.isLabelledLate() || !r.phase.IsOpen() {
			continue
		}

		label := archive.Label{Key: r.Options.Key}
		if filter.Function != "" {
			label.Function = wire.FunctionName(t.Spec)
		}
		if filter.Matches(label) {
			runs = append(runs, r.id)
		}
	}
	return runs
}

// addLabelLocked adds a new run to Master.labels.
func (r *Run) addLabelLocked() {
	if r.Options.Ephemeral {
		return
	}

	l := runLabel{Key: r.Options.Key, isBatch: r.batch != nil}
	if !l.isBatch && len(r.tasks) > 0 {
		l.Function = functionOf(r.tasks[0].Spec)
		l.isSingle = len(r.tasks) == 1 && r.tasks[0].ID == taskid.Plus(r.id, 1)
	}
	r.m.labels.add(r.id, l, r.Options.Round)
}

func labelOfRecord(run tasks.ID, rec *record.Run) runLabel {
	return runLabel{
		Key:      rec.Options.Key,
		Function: functionOf(rec.Spec),
		isBatch:  rec.Stored,
		isSingle: len(rec.Tasks) == 1 && rec.Tasks[0].ID == taskid.Plus(run, 1),
	}
}

// functionOf returns the name of the Go function that an encoded task calls, or "".
func functionOf(spec []byte) string {
	return unique.Make(wire.FunctionName(spec)).Value() // many jobs share few functions
}

// Jobs returns the first runs of up to limit jobs that pass the filter, and that have a task whose
// newest result is in one of the states. Empty states select all jobs. If there are more, it prefers
// unfinished jobs, and then newer ones. A batch is matched by its first task's function.
func (v View) Jobs(states []tasks.State, limit int) (jobs []tasks.ID) {
	// Unlabelled runs come first, because one of them may end and get its label meanwhile.
	var runs []tasks.ID
	if len(states) == 0 || slices.Contains(states, tasks.StateQueued) || slices.Contains(states, tasks.StateRunning) {
		runs = v.m.unlabelledRuns(v.label)
	}
	runs = append(runs, v.m.labels.find(v.label, states)...)

	for _, id := range slices.Compact(v.m.candidates(runs, states)) {
		if len(jobs) >= limit {
			break
		}

		isSelected, err := v.selects(id, states)
		if err != nil && !errors.Is(err, tasks.ErrUnknown) { // otherwise it was removed meanwhile
			v.m.cfg.log().Error("tasks: the journal cannot be read", logs.Quoted("error", err))
		}
		if isSelected {
			jobs = append(jobs, id)
		}
	}
	return jobs
}

// candidates keeps the runs that begin a job which may have a task in one of the states.
// Unfinished jobs come first, and within both groups the newest. It reads nothing from the journal.
func (m *Master) candidates(runs []tasks.ID, states []tasks.State) []tasks.ID {
	wantsEnded := len(states) == 0 || slices.ContainsFunc(states, tasks.State.Final)

	var open, ended []tasks.ID
	for page := range slices.Chunk(runs, 4*archive.PageTasks) {
		m.mu.Lock()
		for _, run := range page {
			switch {
			case !m.retention.RetryOf(run).IsZero():
			case m.hasOpenRunLocked(run):
				open = append(open, run)
			case wantsEnded:
				ended = append(ended, run)
			}
		}
		m.mu.Unlock()
	}

	newestFirst := func(a, b tasks.ID) int { return b.Compare(a) }
	slices.SortFunc(open, newestFirst)
	slices.SortFunc(ended, newestFirst)
	return append(open, ended...)
}

// selects reads the job that begins with run, and checks what labels.find and candidates can't.
func (v View) selects(run tasks.ID, states []tasks.State) (bool, error) {
	r, err := v.m.Run(run)
	if err != nil || !v.owner.Selects(r.Options) {
		return false, err
	}
	if r.batch != nil && v.label.Function != "" && !r.beginsWith(v.label) {
		return false, nil
	}
	if len(states) == 0 {
		return true, nil
	}

	j, err := r.wholeJob()
	if err != nil {
		return false, err
	}
	s, err := j.Summary()
	return slices.ContainsFunc(states, func(state tasks.State) bool { return *s.of(state) > 0 }), err
}

// beginsWith reports whether the first task of r passes a filter.
func (r *Run) beginsWith(filter archive.Label) bool {
	for t := range r.Each() {
		return filter.Matches(archive.LabelOf(&t))
	}
	return false
}
