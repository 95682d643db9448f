package master

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/archive"
	"github.com/scagent/scagent/tasks/master/internal/record"
)

// Job is a run together with the rounds that have repeated its tasks, or one task of such a run. It looks like the
// first run with the newest result of each task. A Job has the rounds that existed when it was made.
//
// Each task of the first run has a position in the job, and a round names the positions that it repeats. A job for
// several workers that was cancelled before its start has one task. Its round gets a task for each worker, and so adds
// positions.
type Job struct {
	m      *Master
	id     tasks.ID // that it was made for
	rounds []*round // the first run first
	size   int      // number of positions
	only   int      // the position of the task with the id, or allPositions
}

// allPositions is Job.only for the id of a run.
const allPositions = -1

// round is one run of a Job.
type round struct {
	*Run
	blocks   []record.Span // the ids of its tasks
	offsets  []int         // for each block, the number of tasks before it
	count    int           // of tasks
	repeats  []uint32      // the positions of its first tasks
	firstNew int           // the position of the next task, if it has more
}

// Job returns the job that an id stands for. id is that of r, or of one of its tasks. The id of a round, or of a task
// that repeats another, stands for no job; the result is nil then.
func (r *Run) Job(id tasks.ID) (*Job, error) {
	j, err := r.wholeJob()
	if err != nil {
		return nil, err
	}
	if id == j.rounds[0].id {
		return j, nil
	}

	in, n, found := j.find(id)
	if !found || n < len(in.repeats) {
		return nil, nil
	}
	j.id = id
	j.only = in.position(n)
	return j, nil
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

	j := &Job{m: r.m, id: runs[0], only: allPositions}
	for _, id := range runs {
		run := r
		if id != r.id {
			var err error
			if run, err = r.m.Run(id); err != nil {
				return nil, err
			}
		}
		j.addRound(run)
	}
	return j, nil
}

// addRound appends a run.
func (j *Job) addRound(r *Run) {
	r.m.mu.Lock()
	next := &round{Run: r, blocks: r.set.spans(r), firstNew: j.size}
	r.m.mu.Unlock()

	for _, block := range next.blocks {
		next.offsets = append(next.offsets, next.count)
		next.count += block.Len
	}

	if len(j.rounds) > 0 {
		positions := r.Options.Round.Positions
		next.repeats = positions[:min(len(positions), next.count)] // too few workers may have matched
	}
	j.size += next.count - len(next.repeats)
	j.rounds = append(j.rounds, next)
}

// numberOf returns how many tasks the round has before the task with an id.
func (r *round) numberOf(id tasks.ID) (n int, found bool) {
	i, found := slices.BinarySearchFunc(r.blocks, id, func(b record.Span, id tasks.ID) int { return b.Compare(id) })
	if !found {
		return 0, false
	}
	inBlock, _ := r.blocks[i].Position(id)
	return r.offsets[i] + inBlock, true
}

// taskID is the reverse of numberOf.
func (r *round) taskID(n int) tasks.ID {
	i, begins := slices.BinarySearch(r.offsets, n)
	if !begins {
		i--
	}
	return r.blocks[i].First.Plus(n - r.offsets[i])
}

// position returns the position in the job of the round's task n.
func (r *round) position(n int) int {
	if n < len(r.repeats) {
		return int(r.repeats[n])
	}
	return r.firstNew + n - len(r.repeats)
}

// numberAt is the reverse of position.
func (r *round) numberAt(position int) (n int, found bool) {
	if position >= r.firstNew {
		n = len(r.repeats) + position - r.firstNew
		return n, n < r.count
	}
	return slices.BinarySearch(r.repeats, uint32(position))
}

// find returns the round that has the task with an id, and the number of the task in it.
func (j *Job) find(id tasks.ID) (in *round, n int, found bool) {
	for _, r := range j.rounds {
		if n, found := r.numberOf(id); found {
			return r, n, true
		}
	}
	return nil, 0, false
}

// tasksAt returns the ids of the tasks at a position, from the first to the newest.
func (j *Job) tasksAt(position int) (ids []tasks.ID) {
	for _, r := range j.rounds {
		if n, found := r.numberAt(position); found {
			ids = append(ids, r.taskID(n))
		}
	}
	return ids
}

// newestAt returns the id of the newest task at a position. A failed remake does not count.
func (j *Job) newestAt(position int) tasks.ID {
	ids := j.tasksAt(position)
	for j.isFailedRemake(ids[len(ids)-1]) {
		ids = ids[:len(ids)-1]
	}
	return ids[len(ids)-1]
}

// positions yields the positions that the Job stands for.
func (j *Job) positions() iter.Seq[int] {
	return func(yield func(int) bool) {
		if j.OneTask() {
			yield(j.only)
			return
		}
		for p := range j.size {
			if !yield(p) {
				return
			}
		}
	}
}

// First returns the first run.
func (j *Job) First() *Run { return j.rounds[0].Run }

// Retried reports whether the job has rounds.
func (j *Job) Retried() bool { return len(j.rounds) > 1 }

// OneTask reports whether the Job was made for the id of a task.
func (j *Job) OneTask() bool { return j.only != allPositions }

// Parts returns the ids of the runs of the job or, for one task, of this task in each round. The oldest comes first.
func (j *Job) Parts() (ids []tasks.ID) {
	if j.OneTask() {
		return j.tasksAt(j.only)
	}
	for _, r := range j.rounds {
		ids = append(ids, r.id)
	}
	return ids
}

// Rounds returns the id that was given to the user for each round of the job, the oldest first.
func (j *Job) Rounds() (ids []tasks.ID) {
	for _, r := range j.rounds[1:] {
		ids = append(ids, r.name())
	}
	return ids
}

// RoundsOf is Rounds for the rounds that have repeated a task.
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

// name returns the id by which users know a round: that of its task if it is for one worker, or else that of its run.
func (r *round) name() tasks.ID {
	if r.count == 1 && !r.Several() {
		return r.taskID(0)
	}
	return r.id
}

// Newest returns the id of the newest task that has repeated a task, or else that of the task itself. isFirst is false
// if the task repeats another.
func (j *Job) Newest(task tasks.ID) (newest tasks.ID, isFirst bool) {
	in, n, found := j.find(task)
	if !found { // the task was added after the Job was made
		return task, true
	}
	return j.newestAt(in.position(n)), n >= len(in.repeats)
}

// Present gives a result the ids and the index that its task has in the job. It reports false, and changes nothing,
// if a later round has repeated the task, or if it is a failed remake.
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
	r.Run = j.rounds[0].id
	if !in.FromInputs() { // the tasks of a batch keep their indexes in all rounds
		r.Index = position
	}
	return true
}

// Each yields the newest state of each task, in the order of their positions.
func (j *Job) Each() iter.Seq[tasks.Result] {
	return func(yield func(tasks.Result) bool) {
		for p := range j.positions() {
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

// newestResultAt returns the presented result at a position.
func (j *Job) newestResultAt(position int) (tasks.Result, error) {
	for {
		r, err := j.m.Task(j.newestAt(position))
		if err != nil {
			return r, err
		}
		if isNewest := j.Present(&r); isNewest { // otherwise a remake has just failed
			return r, nil
		}
	}
}

// Summary describes the job as a whole, or its one task.
func (j *Job) Summary() (Summary, error) {
	if j.OneTask() {
		return j.summaryOfTask()
	}

	s := j.rounds[0].summarize()
	if !j.Retried() {
		return s, nil
	}

	for _, r := range j.rounds[1:] {
		s.addRound(r.summarize(), r.Options.Round)
	}
	if !j.rounds[0].FromInputs() { // its rounds may have replaced fewer results than they were meant to
		j.countTasks(&s)
	}

	if s.Open() {
		s.FinishedAt = time.Time{}
	}
	if s.allRead { // the counts say whether the cancelled tasks were made up for
		s.Interrupted = false
	}
	s.setSearch(j.rounds[0].Options)
	return s, nil
}

// summaryOfTask is Summary for a Job of one task.
func (j *Job) summaryOfTask() (Summary, error) {
	s, _, err := j.m.overviewOfTask(j.newestAt(j.only))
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
		if j.size == 1 {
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
	for _, r := range slices.Backward(j.rounds) {
		for _, t := range r.set.overview(r.Run, s.Tasks() <= maxNotable) {
			if len(list) < maxNotable && j.Present(&t) {
				list = append(list, t)
			}
		}
	}
	slices.SortFunc(list, func(a, b tasks.Result) int { return cmp.Compare(a.Index, b.Index) })
	return s, list, nil
}

// BlockedBy returns the jobs that the newest round waited for, if it was cancelled because one of them did not succeed.
func (j *Job) BlockedBy() []tasks.ID {
	last := j.rounds[len(j.rounds)-1]
	if last.Options.Start == nil || last.count == 0 || isRemake(last.Options) {
		return nil
	}

	t, err := j.m.Task(last.taskID(0))
	if err != nil || !t.Cause.Is(tasks.CauseNotStarted) {
		return nil
	}
	return last.Options.Start.After
}
