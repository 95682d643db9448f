package rounds

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/master/internal/idset"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/refusal"
)

// ErrNothingToRepeat is returned when a job has no tasks to retry. Package master exports it under
// the same name.
var ErrNothingToRepeat error = refusal.Error("nothing to retry")

// Plan describes a retry: which of a job's tasks will run again.
type Plan struct {
	job   *Job
	tasks []plannedTask // in the order of their positions

	// isRound is true if the retry is a round of the same job, because the tasks were unsuccessful
	// or lost their temporary files. Otherwise all selected tasks run again as a new job.
	isRound bool
	open    int  // the number of selected tasks that haven't ended
	hasRest bool // set by AddRest
}

// plannedTask is the newest task at a position of a job.
type plannedTask struct {
	id       tasks.ID
	position int
	state    tasks.State
}

// Plan plans a retry of the tasks that id refers to. If the newest results of some of them are
// unsuccessful, the plan contains only those tasks. Otherwise it contains all of them.
func (j *Job) Plan(id tasks.ID, log *slog.Logger) (*Plan, error) {

	p := &Plan{job: j}
	for position := range j.positionsOf(id) {
		newest := j.newestAt(position)
		res, err := j.source.Task(newest)
		if errors.Is(err, record.ErrFormat) && j.rounds[0].FromInputs {
			log.Error("tasks: can't read a task, so it won't be retried", "task", newest, "err", err)
			continue
		}
		if err != nil {
			return nil, err
		}
		p.add(plannedTask{newest, position, res.State})
	}
	return p, nil
}

// add adds a selected task to the plan. Once it has seen an unsuccessful task, the plan keeps only
// unsuccessful ones.
func (p *Plan) add(t plannedTask) {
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

// AddRest turns the plan into a round that also runs the tasks that were never submitted to the
// job.
func (p *Plan) AddRest() {
	if !p.isRound {
		p.tasks = nil
	}
	p.isRound = true
	p.hasRest = true
}

// newestRound returns the newest run that contains one of the planned tasks. The retry inherits
// that run's options.
func (p *Plan) newestRound() *round {
	if len(p.tasks) == 0 {
		return p.job.rounds[0]
	}

	newest := slices.MaxFunc(p.tasks, func(a, b plannedTask) int { return a.id.Compare(b.id) })
	in, _, _ := p.job.find(newest.id)
	return in
}

// paceOfRetry returns the pace for a retry of a run with the options o. A search keeps its halt
// condition. Any other halt condition of a followed map is dropped, because it applied only to the
// original command.
func paceOfRetry(o *tasks.Options) *tasks.Pace {
	pace := *cmp.Or(o.Pace, &tasks.Pace{})
	isFollowedMap := o.Command != "" && !o.Detached
	if search := dispatch.Search(o); search != nil {
		pace.Halt = *search
	} else if isFollowedMap {
		pace.Halt = tasks.Halt{}
	}

	if pace == (tasks.Pace{}) {
		return nil
	}
	return &pace
}

// options returns the options for the retry. before is the record of the run that newestRound
// returns.
func (p *Plan) options(before *record.Run) tasks.Options {
	o := before.Options
	o.Rejoinable = false
	o.Detachable = false
	o.Resumes = false
	o.Expect = 0
	o.ExpectAll = false
	o.Start = remainingOrder(before, p.isRound)
	o.Round = nil
	o.Pace = paceOfRetry(&before.Options)
	if !p.isRound {
		o.Key = ""
		return o
	}

	first := p.job.rounds[0]
	o.Round = &tasks.Round{Job: first.ID, Number: len(p.job.rounds), Several: first.Several}
	if p.hasRest {
		o.Round.FirstNew = p.job.size
	}
	if when := first.Options.Start; when != nil {
		o.Round.Schedule = when.Schedule
	}

	replaced := map[tasks.State]int{}
	for _, t := range p.tasks {
		o.Round.Positions = append(o.Round.Positions, uint32(t.position))
		replaced[t.state]++
	}
	o.Round.Done = replaced[tasks.StateDone]
	o.Round.Failed = replaced[tasks.StateFailed]
	o.Round.Cancelled = replaced[tasks.StateCancelled]
	o.Round.Lost = replaced[tasks.StateLost]
	return o
}

// remainingOrder returns the start conditions that still apply when a run is retried, or nil if
// there are none.
//
// The retry doesn't wait again for a job that has already succeeded, unless it uses that job's
// files. A round does wait again for the jobs in AfterAny, because they may have been reopened. A
// retry never waits for a start time.
func remainingOrder(rec *record.Run, isRound bool) *tasks.Start {
	before := rec.Options.Start
	if before == nil {
		return nil
	}

	var met idset.Set
	if rec.Start != nil {
		met = idset.Of(rec.Start.Met)
	}

	givesFiles := idset.Of(before.Files)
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

// Submission returns the submission that carries out the plan, for a job that isn't a batch. change
// may be nil.
func (p *Plan) Submission(change TargetChange) (s tasks.Submission, err error) {
	r := p.job.rounds[0]
	before, err := p.job.source.Submission(p.newestRound().ID)
	if err != nil {
		return s, err
	}
	if s, err = before.Submission(); err != nil {
		return s, fmt.Errorf("job %s: %w", r.ID, err)
	}

	if s.Target, err = p.target(&s, change); err != nil {
		return s, err
	}

	changed, err := p.job.source.Change(p.newestRound().ID)
	if err != nil {
		return s, err
	}
	s.Options = p.options(before)
	changed.ApplyTo(&s.Options)
	return s, nil
}

// Batch returns the target and the options for retrying a batch, and the limit on how many of its
// tasks run at once.
func (p *Plan) Batch() (s tasks.Submission, limit int, _ error) {
	run := p.newestRound().ID
	before, err := p.job.source.Submission(run)
	if err != nil {
		return s, 0, err
	}
	changed, err := p.job.source.Change(run)
	if err != nil {
		return s, 0, err
	}

	s.Target = before.Target
	s.Options = p.options(before)
	changed.ApplyTo(&s.Options)
	return s, changed.Limit(before.Limit), nil
}

// Tasks returns the ids of the tasks to repeat.
func (p *Plan) Tasks() (ids []tasks.ID) {
	for _, t := range p.tasks {
		ids = append(ids, t.id)
	}
	return ids
}

// IsEarly reports whether no selected task has failed, and some have not ended.
func (p *Plan) IsEarly() bool { return !p.isRound && p.open > 0 }

// FirstRun returns the record of the first run of the job.
func (p *Plan) FirstRun() (*record.Run, error) { return p.job.source.Submission(p.job.rounds[0].ID) }
