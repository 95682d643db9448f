package master

import (
	"errors"
	"fmt"
	"iter"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/archive"
	"github.com/scagent/scagent/tasks/master/internal/rounds"
)

// ErrNoSubmission is returned by Repeat if the journal does not have the submission. It never has one
// for a batch.
var ErrNoSubmission = archive.ErrNoSubmission

// ErrNothingToRepeat is returned for a retry of a job that has nothing to retry: none of its tasks has failed so far, or
// its unsuccessful tasks are being repeated already. It wraps tasks.ErrBadOptions.
var ErrNothingToRepeat error = rounds.ErrNothingToRepeat

// errNothingFailed returns the error for a retry of tasks that are still open or have succeeded.
func errNothingFailed(id tasks.ID) error {
	return fmt.Errorf("%w: no task of job %s has failed so far", ErrNothingToRepeat, id)
}

// Repeat returns a submission for the tasks of a job whose newest result is unsuccessful. Its run becomes the next
// round of the job. If there are no such tasks, the submission is a new job with all tasks. The id of a task selects
// that task alone, and the id of a round selects its tasks. Bound tasks stay bound to their workers.
func (m *Master) Repeat(id tasks.ID) (tasks.Submission, error) {
	r, only, err := m.runOf(id)
	if only != nil && errors.Is(err, tasks.ErrUnknown) { // the task is ephemeral
		return tasks.Submission{}, ErrNoSubmission
	}
	if err != nil {
		return tasks.Submission{}, err
	}
	return r.Repeat(id, nil)
}

// Repeat is like Master.Repeat, where id is the id of r or of one of its tasks. If change isn't
// nil, it is applied to the target.
func (r *Run) Repeat(id tasks.ID, change *TargetChange) (s tasks.Submission, err error) {
	if r.form != durableForm {
		return s, ErrNoSubmission
	}

	j, p, err := r.planRetry(id)
	if err != nil {
		return s, err
	}
	if p.IsEarly() && j.Retried() {
		return s, errNothingFailed(id)
	}
	if change == nil {
		return p.Submission(nil)
	}
	return p.Submission(retarget{change, &r.m.roster})
}

// FirstOptions returns the options with which the job of r was submitted, before any retry or change.
func (r *Run) FirstOptions() (tasks.Options, error) {
	first, err := r.FirstRun()
	if err != nil {
		return tasks.Options{}, err
	}

	rec, err := r.m.archive.Submission(first.id)
	if err != nil {
		return tasks.Options{}, err
	}
	return rec.Options, nil
}

// planRetry returns the job that r belongs to, and the plan for retrying id. id is the id of r or
// of one of its tasks.
func (r *Run) planRetry(id tasks.ID) (*Job, *rounds.Plan, error) {
	j, err := r.wholeJob()
	if err != nil {
		return nil, nil, err
	}

	p, err := j.view.Plan(id, r.m.cfg.log())
	return j, p, err
}

// Repetition contains what a caller needs to retry tasks of a durable batch.
type Repetition struct {
	tasks.Submission              // only the target and the options are set
	FirstTarget      tasks.Target // the job's target before any retry
	Limit            int
	Tasks            iter.Seq2[uint32, tasks.Task] // with their indexes
	// Rest is the batch's stored list if some of its tasks were never added, and otherwise nil. The
	// caller must add the list's tasks from Options.Round.FirstNew onwards, after those in Tasks.
	Rest *List
	// Err says why Tasks has ended early, such as the removal of the run. A damaged record does not end Tasks:
	// that task is omitted and logged.
	Err error
}

// Unfinished returns the tasks of a durable batch that a retry should run, as Repeat does for
// single submissions. For other runs it returns ErrNoSubmission.
func (m *Master) Unfinished(id tasks.ID) (*Repetition, error) {
	r, only, err := m.runOf(id)
	if only == nil && errors.Is(err, tasks.ErrUnknown) {
		return nil, ErrNoSubmission
	}
	if err != nil {
		return nil, err
	}
	if r.batch == nil || !r.durable {
		return nil, ErrNoSubmission
	}

	m.syncBlocks(r.id)
	j, p, err := r.planRetry(id)
	if err != nil {
		return nil, err
	}
	if rest := j.unfinishedList(); rest != nil && id == j.First().id {
		p.AddRest()
		again, err := m.repetition(p)
		if err == nil {
			again.Rest = rest
		}
		return again, err
	}

	runsAgain := only != nil && !j.Retried() // a single task may run again while it is open
	if len(p.Tasks()) == 0 || p.IsEarly() && !runsAgain {
		return nil, errNothingFailed(id)
	}
	return m.repetition(p)
}

// syncBlocks waits until all tasks of a durable batch are in the journal.
func (m *Master) syncBlocks(run tasks.ID) {
	m.mu.Lock()
	if r := m.store.run(run); r != nil {
		r.ledger.flush()
	}
	m.mu.Unlock()
	m.syncJournal()
}

// repetition converts the retry plan for a batch into a Repetition.
func (m *Master) repetition(p *rounds.Plan) (*Repetition, error) {
	s, limit, err := p.Batch()
	if err != nil {
		return nil, err
	}

	first, err := p.FirstRun()
	if err != nil {
		return nil, err
	}

	again := &Repetition{Submission: s, FirstTarget: first.Target, Limit: limit}
	again.Tasks = func(yield func(uint32, tasks.Task) bool) {
		for _, id := range p.Tasks() {
			t, block, n, err := m.archive.BlockTask(id)
			if err == nil && !m.keepsBatch(block.Run) {
				err = tasks.ErrUnknown
			}
			if err != nil {
				again.Err = err
				return
			}
			if !yield(block.Indexes[n], t) {
				return
			}
		}
	}
	return again, nil
}
