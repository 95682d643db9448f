package rounds

import (
	"iter"
	"math/rand/v2"
	"slices"

	"github.com/scagent/scagent/tasks"
)

// Retried reports whether the job has any retry rounds.
func (j *Job) Retried() bool { return len(j.rounds) > 1 }

// OneTask reports whether the Job covers a single task's position rather than the whole job.
func (j *Job) OneTask() bool { return j.only != allPositions }

// Parts returns the ids of the job's runs, oldest first. If the Job covers one task, it returns the
// ids of that task and its retries instead.
func (j *Job) Parts() (ids []tasks.ID) {
	if j.OneTask() {
		return j.tasksAt(j.only)
	}
	for _, r := range j.rounds {
		ids = append(ids, r.ID)
	}
	return ids
}

// Rounds returns the id that users see for each retry round, oldest first.
func (j *Job) Rounds() (ids []tasks.ID) {
	for _, r := range j.rounds[1:] {
		ids = append(ids, r.name())
	}
	return ids
}

// RoundsOf returns the ids that users see for the rounds that ran task's position, oldest first.
func (j *Job) RoundsOf(task tasks.ID) (ids []tasks.ID) {
	in, n, found := j.find(task)
	if !found {
		return nil
	}

	for _, r := range j.rounds[1:] {
		if _, found := r.numberAt(in.position(n)); found {
			ids = append(ids, r.name())
		}
	}
	return ids
}

// Newest returns the id of the newest retry of task, or task itself if it wasn't retried. isFirst
// is false if task is itself a retry of another task.
func (j *Job) Newest(task tasks.ID) (newest tasks.ID, isFirst bool) {
	in, n, found := j.find(task)
	if !found { // the task was added after the Job was made
		return task, true
	}
	return j.newestAt(in.position(n)), n >= len(in.repeats)
}

// Present rewrites r's ids and index so that a retry's result appears in place of the original
// task's result. It returns false and changes nothing if a later round repeated the task, or if r
// is a failed attempt to recreate files.
func (j *Job) Present(r *tasks.Result) (newest bool) {
	in, n, found := j.find(r.ID)
	if !found { // the task was added after the Job was made
		return true
	}

	position := in.position(n)
	if j.newestAt(position) != r.ID {
		return false
	}
	if in == j.rounds[0] {
		return true
	}

	r.Retry = r.ID
	r.ID = j.tasksAt(position)[0]
	r.Run = j.rounds[0].ID
	if !in.FromInputs { // the tasks of a batch keep their indexes in all rounds
		r.Index = position
	}
	return true
}

// Each yields the newest state of each task, in the order of their positions.
func (j *Job) Each() iter.Seq[tasks.Result] { return j.resultsAt(j.positions()) }

// Spread yields a sample of at most n tasks, one from each of n equal parts of the job. It always
// picks the same tasks.
func (j *Job) Spread(n int) iter.Seq[tasks.Result] {
	if j.OneTask() || j.size <= n {
		return j.Each()
	}

	random := rand.New(rand.NewPCG(1, 1)) // fixed steps could coincide with a pattern in the inputs
	start := func(part int) int { return int(int64(part) * int64(j.size) / int64(n)) }

	positions := make([]int, n)
	for part := range positions {
		positions[part] = start(part) + random.IntN(start(part+1)-start(part))
	}
	return j.resultsAt(slices.Values(positions))
}

func (j *Job) resultsAt(positions iter.Seq[int]) iter.Seq[tasks.Result] {
	return func(yield func(tasks.Result) bool) {
		for p := range positions {
			r, err := j.newestResultAt(p)
			if err != nil { // skip unreadable results, as Run.Each does
				continue
			}
			if !yield(r) {
				return
			}
		}
	}
}

// BlockedBy returns the jobs that the newest round was to run after, if the round was cancelled
// because its start conditions could no longer be met. Otherwise it returns nil.
func (j *Job) BlockedBy() []tasks.ID {
	last := j.rounds[len(j.rounds)-1]
	if last.Options.Start == nil || last.count == 0 || IsRemake(last.Options) {
		return nil
	}

	t, err := j.source.Task(last.taskID(0))
	if err != nil || !t.Cause.Is(tasks.CauseNotStarted) {
		return nil
	}
	return last.Options.Start.After
}

// newestResultAt returns the newest result at a position, as rewritten by Present.
func (j *Job) newestResultAt(position int) (tasks.Result, error) {
	for {
		r, err := j.source.Task(j.newestAt(position))
		if err != nil {
			return r, err
		}
		if isNewest := j.Present(&r); isNewest { // otherwise a remake has just failed
			return r, nil
		}
	}
}
