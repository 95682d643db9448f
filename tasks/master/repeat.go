package master

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/archive"
	"github.com/scagent/scagent/tasks/master/internal/record"
)

// ErrNoSubmission is returned by Repeat if the journal does not have the submission. It never has one
// for a batch.
var ErrNoSubmission = archive.ErrNoSubmission

// ErrNothingToRepeat is returned for a retry of a job whose unsuccessful tasks are being repeated already. It wraps
// tasks.ErrBadOptions.
var ErrNothingToRepeat error = refusal("nothing to repeat")

// refusal is an error about a retry. It has the code of tasks.ErrBadOptions, but not its text.
type refusal string

func (e refusal) Error() string { return string(e) }
func (e refusal) Unwrap() error { return tasks.ErrBadOptions }

// retryPlan has the tasks of a job that are to run once more.
type retryPlan struct {
	job   *Job
	tasks []plannedTask // in the order of their positions

	// isRound says that the tasks have ended without success, or have lost their temporary files.
	// Otherwise all selected tasks run again, as a new job.
	isRound bool
	open    int // selected tasks that have not ended
}

// plannedTask is the newest task at a position of a job.
type plannedTask struct {
	id       tasks.ID
	position int
	state    tasks.State
}

// planRetry selects the tasks that an id stands for, and of these the ones whose newest result is unsuccessful. If
// there are none, it keeps all. r is the run with the id, or that of the task with the id.
func (r *Run) planRetry(id tasks.ID) (*retryPlan, error) {
	j, err := r.wholeJob()
	if err != nil {
		return nil, err
	}

	p := &retryPlan{job: j}
	for position := range j.positionsOf(id) {
		newest := j.newestAt(position)
		res, err := j.m.Task(newest)
		if errors.Is(err, record.ErrFormat) && r.FromInputs() {
			j.m.cfg.log().Error("tasks: a task cannot be read, and is not repeated", "task", newest, "err", err)
			continue
		}
		if err != nil {
			return nil, err
		}
		p.add(plannedTask{newest, position, res.State})
	}
	return p, nil
}

// add adds a selected task. The first unsuccessful one replaces those before it.
func (p *retryPlan) add(t plannedTask) {
	unsuccessful := t.state.Final() && t.state != tasks.StateDone
	if !t.state.Final() {
		p.open++
	}
	if unsuccessful && !p.isRound {
		p.isRound = true
		p.tasks = nil
	}
	if unsuccessful || !p.isRound {
		p.tasks = append(p.tasks, t)
	}
}

// positionsOf yields the positions that the id of any run or task of the job stands for.
func (j *Job) positionsOf(id tasks.ID) iter.Seq[int] {
	return func(yield func(int) bool) {
		if in, n, found := j.find(id); found {
			yield(in.position(n))
			return
		}

		i := slices.IndexFunc(j.rounds, func(r *round) bool { return r.id == id })
		if i <= 0 {
			j.positions()(yield)
			return
		}
		for n := range j.rounds[i].count {
			if !yield(j.rounds[i].position(n)) {
				return
			}
		}
	}
}

// newestRound returns the newest run that has one of the tasks. The retry has its options.
func (p *retryPlan) newestRound() *round {
	newest := slices.MaxFunc(p.tasks, func(a, b plannedTask) int { return a.id.Compare(b.id) })
	in, _, _ := p.job.find(newest.id)
	return in
}

// paceOfRetry returns the pace with which a run is repeated. A search stays one. Any other halt of a followed map has
// ended with its command.
func paceOfRetry(o *tasks.Options) *tasks.Pace {
	pace := *cmp.Or(o.Pace, &tasks.Pace{})
	isFollowedMap := o.Command != "" && !o.Detached
	if search := o.Search(); search != nil {
		pace.Halt = *search
	} else if isFollowedMap {
		pace.Halt = tasks.Halt{}
	}

	if pace == (tasks.Pace{}) {
		return nil
	}
	return &pace
}

// options returns the options of the retry. before is the record of its newest round.
func (p *retryPlan) options(before *record.Run) tasks.Options {
	o := before.Options
	o.Expect = 0
	o.ExpectAll = false
	o.Start = remainingOrder(before, p.isRound)
	o.Round = nil
	o.Pace = paceOfRetry(&before.Options)
	if !p.isRound {
		o.Key = ""
		return o
	}

	first := p.job.First()
	o.Round = &tasks.Round{Job: first.id, Number: len(p.job.rounds), Several: first.several}
	if when := first.Options.Start; when != nil {
		o.Round.Schedule = when.Schedule
	}

	var replaced Counts
	for _, t := range p.tasks {
		o.Round.Positions = append(o.Round.Positions, uint32(t.position))
		*replaced.of(t.state)++
	}
	o.Round.Done = replaced.Done
	o.Round.Failed = replaced.Failed
	o.Round.Cancelled = replaced.Cancelled
	o.Round.Lost = replaced.Lost
	return o
}

// remainingOrder returns the conditions of a run that count when it runs again, or nil. A success that it has seen is
// final, unless it takes files. A job of AfterAny may be open again, so a round waits for it once more. No retry waits for
// a time.
func remainingOrder(rec *record.Run, isRound bool) *tasks.Start {
	before := rec.Options.Start
	if before == nil {
		return nil
	}

	var met idSet
	if rec.Start != nil {
		met = setOf(rec.Start.Met)
	}

	givesFiles := setOf(before.Files)
	settled := func(job tasks.ID) bool { return met[job] && !givesFiles[job] }
	when := &tasks.Start{After: slices.DeleteFunc(slices.Clone(before.After), settled), AfterAny: before.AfterAny, Files: before.Files}
	if !isRound {
		when.AfterAny = slices.DeleteFunc(slices.Clone(before.AfterAny), settled)
	}
	if len(when.After)+len(when.AfterAny) == 0 {
		return nil
	}
	return when
}

// errNothingFailed returns the error for a retry of tasks that are still open or have succeeded.
func errNothingFailed(id tasks.ID) error {
	return fmt.Errorf("%w: no task of run %s has ended without success yet", ErrNothingToRepeat, id)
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

// Repeat is Master.Repeat for the id of r or of one of its tasks. change may be nil.
func (r *Run) Repeat(id tasks.ID, change *TargetChange) (s tasks.Submission, err error) {
	if r.form != durableForm {
		return s, ErrNoSubmission
	}

	p, err := r.planRetry(id)
	if err != nil {
		return s, err
	}
	if !p.isRound && p.open > 0 && p.job.Retried() {
		return s, errNothingFailed(id)
	}
	return p.submission(change)
}

// submission returns the tasks of a plan for a job that is not a batch. change may be nil.
func (p *retryPlan) submission(change *TargetChange) (s tasks.Submission, err error) {
	r := p.job.First()
	before, err := r.m.archive.Submission(p.newestRound().id)
	if err != nil {
		return s, err
	}
	if s, err = before.Submission(); err != nil {
		return s, fmt.Errorf("run %s: %w", r.id, err)
	}

	if s.Target, err = p.target(&s, change); err != nil {
		return s, err
	}

	changed, err := r.m.archive.Change(p.newestRound().id)
	if err != nil {
		return s, err
	}
	s.Options = p.options(before)
	changed.ApplyTo(&s.Options)
	return s, nil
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

// Unfinished is Repeat for a durable batch. For other runs the error is ErrNoSubmission.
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

	m.syncBlocks(r)
	p, err := r.planRetry(id)
	if err != nil {
		return nil, err
	}
	runsAgain := only != nil && !p.job.Retried() // a single task may run again while it is open
	isStillOpen := !p.isRound && p.open > 0
	if len(p.tasks) == 0 || isStillOpen && !runsAgain {
		return nil, errNothingFailed(id)
	}
	return p.repetition()
}

// syncBlocks returns when the journal has all blocks of a durable batch.
func (m *Master) syncBlocks(r *Run) {
	m.mu.Lock()
	r.ledger.flush()
	m.mu.Unlock()
	m.syncJournal()
}

// repetition returns the tasks of a plan for a batch.
func (p *retryPlan) repetition() (*Repetition, error) {
	m := p.job.m
	before, err := m.archive.Submission(p.newestRound().id)
	if err != nil {
		return nil, err
	}

	changed, err := m.archive.Change(p.newestRound().id)
	if err != nil {
		return nil, err
	}

	again := &Repetition{Limit: changed.Limit(p.newestRound().batch.limit)}
	again.Target = before.Target
	again.Options = p.options(before)
	changed.ApplyTo(&again.Options)
	again.Tasks = func(yield func(uint32, tasks.Task) bool) {
		for _, planned := range p.tasks {
			t, block, n, err := m.archive.BlockTask(planned.id)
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
