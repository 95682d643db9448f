package rounds

import (
	"iter"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/master/internal/record"
)

// Source reads the tasks and the records of a master.
type Source interface {
	Task(tasks.ID) (tasks.Result, error)
	Submission(run tasks.ID) (*record.Run, error)
	Change(run tasks.ID) (record.Change, error)
}

// Run describes one run of a job.
type Run struct {
	ID         tasks.ID
	Options    *tasks.Options
	Several    bool          // its target could have been several workers
	FromInputs bool          // it is a batch
	Spans      []record.Span // the ids of its tasks
}

// Job is an immutable view of a run and its retry rounds. Each task of the first run has a position
// in the job, which its retries share. A Job covers either all positions or just one.
type Job struct {
	source Source
	id     tasks.ID // the id of the first run, or of the first task at the single position
	rounds []*round // the first run first
	size   int      // number of positions
	only   int      // the single position, or allPositions
}

// allPositions is the value of Job.only for a Job that covers all positions.
const allPositions = -1

// round is one run of a job, with the mapping from its tasks to the job's positions.
type round struct {
	Run
	offsets  []int    // for each span, the number of tasks before it
	count    int      // the number of tasks
	repeats  []uint32 // the positions that its first tasks repeat
	firstNew int      // the position of its first task that isn't a repeat
}

// New returns the Job that consists of runs. The original run must come first, followed by its
// rounds.
func New(source Source, runs []Run) *Job {
	j := &Job{source: source, id: runs[0].ID, only: allPositions}
	for _, r := range runs {
		j.add(r)
	}
	return j
}

func (j *Job) add(r Run) {
	next := &round{Run: r, firstNew: j.size}
	for _, span := range r.Spans {
		next.offsets = append(next.offsets, next.count)
		next.count += span.Len
	}

	if len(j.rounds) > 0 {
		positions := r.Options.Round.Positions
		next.repeats = positions[:min(len(positions), next.count)] // too few workers may have matched
	}

	j.size += next.count - len(next.repeats)
	j.rounds = append(j.rounds, next)
}

// ID returns the id of the job's first run. If the Job covers a single position, it returns the id
// of the first task there.
func (j *Job) ID() tasks.ID { return j.id }

// Size returns the number of positions of the whole job.
func (j *Job) Size() int { return j.size }

// At returns a Job that covers only the position of the task id. If id isn't a task of the job, it
// returns j.
func (j *Job) At(id tasks.ID) *Job {
	in, n, found := j.find(id)
	if !found {
		return j
	}

	one := *j
	one.only = in.position(n)
	one.id = j.tasksAt(one.only)[0]
	return &one
}

// Has reports whether id belongs to one of the job's runs or tasks.
func (j *Job) Has(id tasks.ID) bool {
	_, _, isTask := j.find(id)
	return isTask || slices.ContainsFunc(j.rounds, func(r *round) bool { return r.ID == id })
}

// numberOf returns the index of the task id within the round.
func (r *round) numberOf(id tasks.ID) (n int, found bool) {
	i, found := slices.BinarySearchFunc(r.Spans, id, func(b record.Span, id tasks.ID) int { return b.Compare(id) })
	if !found {
		return 0, false
	}
	inBlock, _ := r.Spans[i].Position(id)
	return r.offsets[i] + inBlock, true
}

// taskID returns the id of the task with index n in the round.
func (r *round) taskID(n int) tasks.ID {
	i, begins := slices.BinarySearch(r.offsets, n)
	if !begins {
		i--
	}
	return taskid.Plus(r.Spans[i].First, n-r.offsets[i])
}

// position returns the position in the job of the round's task n.
func (r *round) position(n int) int {
	if n < len(r.repeats) {
		return int(r.repeats[n])
	}
	return r.firstNew + n - len(r.repeats)
}

// numberAt returns the index of the round's task at a position of the job, if it has a task there.
func (r *round) numberAt(position int) (n int, found bool) {
	if position >= r.firstNew {
		n = len(r.repeats) + position - r.firstNew
		return n, n < r.count
	}
	return slices.BinarySearch(r.repeats, uint32(position))
}

// name returns the id that users see for a round. This is the id of its only task if the round is
// for one worker, and otherwise the id of its run.
func (r *round) name() tasks.ID {
	if r.count == 1 && !r.Several {
		return r.taskID(0)
	}
	return r.ID
}

// find returns the round that contains the task id, and the task's index in that round.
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

// newestAt returns the id of the newest task at a position, ignoring tasks that failed to recreate
// lost files.
func (j *Job) newestAt(position int) tasks.ID {
	ids := j.tasksAt(position)
	for j.isFailedRemake(ids[len(ids)-1]) {
		ids = ids[:len(ids)-1]
	}
	return ids[len(ids)-1]
}

// positions yields the positions that j covers.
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

// positionsOf yields the positions that id refers to: one for a task, those that it ran for a retry
// round, and all of j's positions otherwise.
func (j *Job) positionsOf(id tasks.ID) iter.Seq[int] {
	return func(yield func(int) bool) {
		if in, n, found := j.find(id); found {
			yield(in.position(n))
			return
		}

		i := slices.IndexFunc(j.rounds, func(r *round) bool { return r.ID == id })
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
