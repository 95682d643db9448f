package rounds

import (
	"context"
	"slices"

	"github.com/scagent/scagent/tasks"
)

// Withdrawer is the CancelledBy value of a task that was recreating files, and was cancelled
// because the originals reappeared. It can't be a user's name, because it has no host part.
const Withdrawer = "scagent"

func (j *Job) isWithdrawn(id tasks.ID) bool {
	t, err := j.source.Task(id)
	return err == nil && t.CancelledBy == Withdrawer
}

// Repetition is a task that makes temporary files again.
type Repetition struct {
	Task  tasks.ID
	files []tasks.Content // all files of the original task, because any caller may be waiting for the round
}

// Repetitions returns the tasks of run, a round that recreates files. They are grouped by the id of
// the worker that had the original files.
func (j *Job) Repetitions(run tasks.ID) map[string][]Repetition {
	i := slices.IndexFunc(j.rounds, func(r *round) bool { return r.ID == run })
	if i <= 0 {
		return nil
	}

	before := *j
	before.rounds = j.rounds[:i]

	byHolder := map[string][]Repetition{}
	for n, position := range j.rounds[i].repeats {
		made, err := j.source.Task(before.newestAt(int(position)))
		if err != nil { // let the repetition continue
			continue
		}

		r := Repetition{Task: j.rounds[i].taskID(n)}
		for _, f := range made.Temp {
			if f.Blob != "" {
				r.files = append(r.files, tasks.Content{Blob: f.Blob, Size: f.Size, Holder: made.WorkerID})
			}
		}
		if len(r.files) > 0 {
			byHolder[made.WorkerID] = append(byHolder[made.WorkerID], r)
		}
	}
	return byHolder
}

// Needless asks holder which files it has, and returns the repetitions that are unnecessary because
// it has all their files. answered is false if holder didn't answer.
func (rm *Remaker) Needless(ctx context.Context, holder string, all []Repetition) (needless []tasks.ID, answered bool) {
	c := &holderCheck{lost: map[string]bool{}}
	for _, r := range all {
		c.files = append(c.files, r.files...)
	}
	if err := rm.ask(ctx, holder, c); err != nil || c.gone || c.awaited {
		return nil, false
	}

	for _, r := range all {
		if !slices.ContainsFunc(r.files, func(f tasks.Content) bool { return c.lost[f.Blob] }) {
			needless = append(needless, r.Task)
		}
	}
	return needless, true
}
