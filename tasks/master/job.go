package master

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/archive"
	"github.com/scagent/scagent/tasks/master/internal/rounds"
)

// Job is a run together with the rounds that have repeated its tasks, or one task of such a run. It looks like the
// first run with the newest result of each task. A Job has the rounds that existed when it was made.
type Job struct {
	runs []*Run // the first run first
	view *rounds.Job
}

// Job returns the job that an id stands for. id is that of r, or of one of its tasks. The id of a round, or of a task
// that repeats another, stands for no job; the result is nil then.
func (r *Run) Job(id tasks.ID) (*Job, error) {
	j, err := r.wholeJob()
	if err != nil {
		return nil, err
	}
	j.view = j.view.At(id)
	if j.view.ID() != id {
		return nil, nil
	}
	return j, nil
}

// Alone returns a round as if it were a job. id is that of r, or of one of its tasks.
func (r *Run) Alone(id tasks.ID) *Job {
	options := *r.Options
	options.Round = nil

	only := r.asRound()
	only.Options = &options
	return &Job{runs: []*Run{r}, view: rounds.New((*roundSource)(r.m), []rounds.Run{only}).At(id)}
}

// FirstRun returns the first run of the job that r belongs to.
func (r *Run) FirstRun() (*Run, error) {
	if first := r.m.retryOf(r.id); !first.IsZero() {
		return r.m.Run(first)
	}
	return r, nil
}

// RetriedJob returns the job that r belongs to, or nil if that has no rounds or was removed.
func (r *Run) RetriedJob() *Job {
	j, err := r.wholeJob()
	if err != nil || !j.Retried() {
		return nil
	}
	return j
}

// wholeJob returns the job that r belongs to.
func (r *Run) wholeJob() (*Job, error) {
	r.m.mu.Lock()
	runs := r.m.retention.RunsOf(r.id)
	r.m.mu.Unlock()

	j := &Job{}
	var described []rounds.Run
	for _, id := range runs {
		run := r
		if id != r.id {
			var err error
			if run, err = r.m.Run(id); err != nil {
				return nil, err
			}
		}
		j.runs = append(j.runs, run)
		described = append(described, run.asRound())
	}

	j.view = rounds.New((*roundSource)(r.m), described)
	return j, nil
}

func (r *Run) asRound() rounds.Run {
	r.m.mu.Lock()
	defer r.m.mu.Unlock()

	return rounds.Run{ID: r.id, Options: r.Options, Several: r.several, FromInputs: r.FromInputs(), Spans: r.set.spans(r)}
}

// First returns the first run.
func (j *Job) First() *Run { return j.runs[0] }

// Retried reports whether the job has rounds.
func (j *Job) Retried() bool { return j.view.Retried() }

// OneTask reports whether the Job was made for the id of a task.
func (j *Job) OneTask() bool { return j.view.OneTask() }

// Parts returns the ids of the runs of the job or, for one task, of this task in each round. The oldest comes first.
func (j *Job) Parts() (ids []tasks.ID) { return j.view.Parts() }

// Rounds returns the id that was given to the user for each round of the job, the oldest first.
func (j *Job) Rounds() (ids []tasks.ID) { return j.view.Rounds() }

// RoundsOf is Rounds for the rounds that have repeated a task.
func (j *Job) RoundsOf(task tasks.ID) (ids []tasks.ID) { return j.view.RoundsOf(task) }

// Newest returns the id of the newest task that has repeated a task, or else that of the task itself. isFirst is false
// if the task repeats another.
func (j *Job) Newest(task tasks.ID) (newest tasks.ID, isFirst bool) { return j.view.Newest(task) }

// Present gives a result the ids and the index that its task has in the job. It reports false, and changes nothing,
// if a later round has repeated the task, or if it is a failed remake.
func (j *Job) Present(r *tasks.Result) (newest bool) { return j.view.Present(r) }

// Each yields the newest state of each task, in the order of their positions.
func (j *Job) Each() iter.Seq[tasks.Result] { return j.view.Each() }

// Summary describes the job as a whole, or its one task.
func (j *Job) Summary() (Summary, error) {
	if j.OneTask() {
		return j.summaryOfTask()
	}

	s := j.runs[0].summarize()
	if !j.Retried() {
		return s, nil
	}

	for _, r := range j.runs[1:] {
		s.addRound(r.summarize(), r.Options.Round)
	}
	if !j.runs[0].FromInputs() { // its rounds may have replaced fewer results than they were meant to
		j.countTasks(&s)
	}

	if s.Open() {
		s.FinishedAt = time.Time{}
	}
	if s.allRead && s.Unsent == 0 { // the counts say whether the cancelled tasks were made up for
		s.Interrupted = false
	}
	s.setSearch(j.runs[0].Options)
	return s, nil
}

// summaryOfTask is Summary for a Job of one task.
func (j *Job) summaryOfTask() (Summary, error) {
	newest, _ := j.Newest(j.view.ID())
	s, _, err := j.First().m.overviewOfTask(newest)
	if err != nil {
		return Summary{}, err
	}

	if isNewest := j.Present(s.Only); !isNewest { // a remake has just failed
		return j.summaryOfTask()
	}
	s.Run = s.Only.Run
	s.RetryOf = tasks.ID{}
	return s, nil
}

// addRound adds the next round to the summary of a job.
func (s *Summary) addRound(next Summary, round *tasks.Round) {
	if next.Open() {
		held := s.Settings.Held || next.Settings.Held
		s.Settings = next.Settings
		s.Settings.Held = held
		s.Stopping = next.Stopping && (s.Stopping || !s.Open())
	}

	added := max(0, next.Tasks()-len(round.Positions))
	s.Unsent = max(0, s.Unsent-added)

	if round.Done > 0 { // a remake takes no success back
		next.Counts = Counts{Queued: next.Queued, Running: next.Running, Done: round.Done - next.Queued - next.Running}
	}

	s.Queued += next.Queued
	s.Running += next.Running
	s.Done += next.Done - round.Done
	s.Failed += next.Failed - round.Failed
	s.Cancelled += next.Cancelled - round.Cancelled
	s.Lost += next.Lost - round.Lost

	s.Name = next.Name
	s.Owner = cmp.Or(s.Owner, next.Owner)
	s.Line = next.Line
	s.Waits = cmp.Or(s.Waits, next.Waits)
	s.Wait = cmp.Or(s.Wait, next.Wait)
	s.Preparing += next.Preparing
	s.StartedAt = cmp.Or(s.StartedAt, next.StartedAt)
	if next.FinishedAt.After(s.FinishedAt) {
		s.FinishedAt = next.FinishedAt
	}
}

// countTasks sets the counts and the single task of a summary from the newest results.
func (j *Job) countTasks(s *Summary) {
	s.Counts = Counts{}
	s.Only = nil
	for r := range j.Each() {
		*s.of(r.State)++
		if j.view.Size() == 1 {
			s.Only = archive.Trim(&r)
		}
	}
}

// Overview is Master.Overview for the job.
func (j *Job) Overview() (Summary, []tasks.Result, error) {
	s, err := j.Summary()
	if err != nil {
		return Summary{}, nil, err
	}
	if j.OneTask() {
		return s, []tasks.Result{*s.Only}, nil
	}

	var list []tasks.Result
	for _, r := range slices.Backward(j.runs) {
		for _, t := range r.set.overview(r, s.Tasks() <= maxNotable) {
			if len(list) < maxNotable && j.Present(&t) {
				list = append(list, t)
			}
		}
	}
	slices.SortFunc(list, func(a, b tasks.Result) int { return cmp.Compare(a.Index, b.Index) })
	return s, list, nil
}

// BlockedBy returns the jobs that the newest round waited for, if it was cancelled because one of them did not succeed.
func (j *Job) BlockedBy() []tasks.ID { return j.view.BlockedBy() }
