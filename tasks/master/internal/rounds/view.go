package rounds

import (
	"iter"
	"math/rand/v2"
	"slices"

	"github.com/scagent/scagent/tasks"
)

// Retried implements the method of master.Job.
func (j *Job) Retried() bool { return len(j.rounds) > 1 }

// OneTask implements the method of master.Job.
func (j *Job) OneTask() bool { return j.only != allPositions }

// Parts implements the method of master.Job.
func (j *Job) Parts() (ids []tasks.ID) {
	if j.OneTask() {
		return j.tasksAt(j.only)
	}
	for _, r := range j.rounds {
		ids = append(ids, r.ID)
	}
	return ids
}

// Rounds implements the method of master.Job.
func (j *Job) Rounds() (ids []tasks.ID) {
	for _, r := range j.rounds[1:] {
		ids = append(ids, r.name())
	}
	return ids
}

// RoundsOf implements the method of master.Job.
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

// Newest implements the method of master.Job.
func (j *Job) Newest(task tasks.ID) (newest tasks.ID, isFirst bool) {
	in, n, found := j.find(task)
	if !found { // the task was added after the Job was made
		return task, true
	}
	return j.newestAt(in.position(n)), n >= len(in.repeats)
}

// Present implements the method of master.Job.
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

// Each implements the method of master.Job.
func (j *Job) Each() iter.Seq[tasks.Result] { return j.resultsAt(j.positions()) }

// Spread is Each for at most n tasks, one from each of n equal parts. It always yields the same ones.
func (j *Job) Spread(n int) iter.Seq[tasks.Result] {
	if j.OneTask() || j.size <= n {
		return j.Each()
	}

	random := rand.New(rand.NewPCG(1, 1)) // equal steps could match a period of the inputs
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
			if err != nil { // as in Run.Each
				continue
			}
			if !yield(r) {
				return
			}
		}
	}
}

// BlockedBy implements the method of master.Job.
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

// newestResultAt returns the presented result at a position.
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
