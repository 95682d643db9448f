package master

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/journal"
)

// ErrNoSubmission is returned by Repeat if the journal does not have the submission. It never has one
// for a batch.
var ErrNoSubmission = errors.New("its submission is not in the journal")

// Repeat returns a submission for the tasks of a run that ended without success or, if there are none,
// for all its tasks. The id of a task selects that task alone. Bound tasks stay bound to their workers.
func (m *Master) Repeat(id tasks.ID) (s tasks.Submission, err error) {
	r, only, err := m.runOf(id)
	if only != nil && errors.Is(err, tasks.ErrUnknown) { // the task is ephemeral
		return s, ErrNoSubmission
	} else if err != nil {
		return s, err
	}
	rec, err := readRecord[runRecord](m.cfg.Journal, kindRun, r.id)
	if errors.Is(err, journal.ErrNone) {
		return s, ErrNoSubmission
	}
	if err == nil {
		s, err = rec.submission()
	}
	if err != nil {
		return s, fmt.Errorf("run %s: %w", r.id, err)
	}
	again, err := m.tasksToRepeat(rec.Tasks, id)
	if err != nil {
		return s, err
	}
	s.Options = forRepeat(s.Options)
	if again[0].Worker == "" {
		if s.Target.N > 1 || len(again) > 1 {
			s.Target.N = len(again)
		}
		return s, nil
	}
	s.Target = tasks.Target{Force: s.Target.Force}
	for _, t := range again {
		s.Target.On = append(s.Target.On, t.Worker)
	}
	return s, nil
}

// forRepeat returns the options of a run without those that were for that run as a whole. The new run starts at once,
// and takes the same files of other jobs.
func forRepeat(o tasks.Options) tasks.Options {
	before := o.Start
	o.Expect, o.ExpectAll, o.Key, o.Start = 0, false, "", nil
	if before != nil && len(before.Files) > 0 {
		o.Start = &tasks.Start{AfterAny: before.Files, Files: before.Files}
	}
	return o
}

// tasksToRepeat returns the task whose id is in only. If there is none, it returns the tasks that ended
// without success or, if there are none of these either, all tasks.
func (m *Master) tasksToRepeat(all []taskRecord, only tasks.ID) (again []taskRecord, err error) {
	for _, t := range all {
		if t.ID == only {
			return []taskRecord{t}, nil
		}
		r, err := m.Task(t.ID)
		if err != nil {
			return nil, err
		}
		if r.State.Final() && r.State != tasks.StateDone {
			again = append(again, t)
		}
	}
	if len(again) == 0 {
		return all, nil
	}
	return again, nil
}

// Repetition is what is needed to run tasks of a durable batch once more.
type Repetition struct {
	tasks.Submission // the target and the options
	Limit            int
	Tasks            iter.Seq2[uint32, tasks.Task] // with their indexes
	// Err says why Tasks has ended early, such as the removal of the run. A damaged record does not end Tasks:
	// that task is omitted and logged.
	Err error
}

// Unfinished returns the tasks of a durable batch that have ended without success or never started. If all were
// successful, it returns all. For the id of a task it returns that task. For other runs the error is ErrNoSubmission.
func (m *Master) Unfinished(id tasks.ID) (*Repetition, error) {
	r, only, err := m.runOf(id)
	if only == nil && errors.Is(err, tasks.ErrUnknown) {
		return nil, ErrNoSubmission
	}
	if err != nil {
		return nil, err
	}
	if r.batch == nil || r.batch.stored == nil {
		return nil, ErrNoSubmission
	}
	m.mu.Lock()
	blocks, all := slices.Clone(r.batch.stored.item.blocks), r.batch.counts.Done == int(r.count)
	if !all && r.batch.counts.Done == int(r.ended) && only == nil {
		err = fmt.Errorf("%w: no task of run %s has ended without success yet", tasks.ErrBadOptions, id)
	}
	r.batch.flush()
	m.mu.Unlock()
	m.syncJournal() // the journal has all these blocks then
	common := r.batch.common
	common.Options = forRepeat(common.Options)
	again := &Repetition{Submission: common, Limit: r.batch.limit}
	again.Tasks = func(yield func(uint32, tasks.Task) bool) {
		for id := range eachID(blocks) {
			if only != nil && id != only.ID {
				continue
			}
			res, err := m.Task(id)
			if err == nil && only == nil && !all && (res.State == tasks.StateDone || !res.State.Final()) {
				continue
			}
			t, rec, n, unread := m.taskInBlock(id)
			if err = cmp.Or(err, unread); errors.Is(err, errRecord) {
				m.cfg.Logger.Printf("[ERR] tasks: a task cannot be read, and is not repeated: task=%s err=%q", id, err)
			} else if again.Err = err; err != nil || !yield(rec.Indexes[n], t) {
				return
			}
		}
	}
	return again, err
}
