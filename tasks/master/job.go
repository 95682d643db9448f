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

// Job is a run together with its rounds, which are the runs that have retried its tasks. It looks
// like the first run, but with the newest result of each task. A Job can also be restricted to a
// single task. It only includes the rounds that existed when it was created.
type Job struct {
	runs []*Run // the first run, followed by the rounds
	view *rounds.Job
}

// Job returns the job identified by id, which must be the id of r or of one of its tasks. It
// returns nil if id belongs to a retry round, or to a task that repeats another, because those
// don't identify a job.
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

// Alone returns a Job that contains only r, even if r is a retry round. id must be the id of r or
// of one of its tasks.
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

// RetriedJob returns the job that r belongs to, or nil if the job was never retried or has been
// removed.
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

// Retried reports whether the job has been retried at least once.
func (j *Job) Retried() bool { return j.view.Retried() }

// OneTask reports whether the Job was made for the id of a task.
func (j *Job) OneTask() bool { return j.view.OneTask() }

// Parts returns the ids of the job's runs, oldest first. For a Job of one task, it returns that
// task's id in each round instead.
func (j *Job) Parts() (ids []tasks.ID) { return j.view.Parts() }

// Rounds returns the id that was given to the user for each round of the job, the oldest first.
func (j *Job) Rounds() (ids []tasks.ID) { return j.view.Rounds() }

// RoundsOf is like Rounds, but only returns the rounds that have retried the given task.
func (j *Job) RoundsOf(task tasks.ID) (ids []tasks.ID) { return j.view.RoundsOf(task) }

// Newest returns the id of the latest retry of task, or task itself if it was never retried.
// isFirst is false if task is itself a retry.
func (j *Job) Newest(task tasks.ID) (newest tasks.ID, isFirst bool) { return j.view.Newest(task) }

// Present changes the ids and the index in r to those that its task has in the whole job. It
// returns false and leaves r unchanged if a later round has retried the task, or if r is a failed
// attempt to recreate temporary files.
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
	if s.allRead && s.Unsent == 0 { // the counts already show whether the cancelled tasks were rerun
		s.Interrupted = false
	}
	s.setSearch(j.runs[0].Options)
	return s, nil
}

// summaryOfTask implements Summary for a Job that is restricted to one task.
func (j *Job) summaryOfTask() (Summary, error) {
	newest, _ := j.Newest(j.view.ID())
	s, _, err := j.First().m.overviewOfTask(newest)
	if err != nil {
		return Summary{}, err
	}

	if isNewest := j.Present(s.Only); !isNewest { // a rerun for lost temporary files has just failed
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

	if round.Done > 0 { // a failed rerun for lost temporary files doesn't undo a success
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

// countTasks recomputes s.Counts and s.Only from the newest result of each task.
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

// Overview returns the job's summary and its tasks, which it selects as Master.Overview does.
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
