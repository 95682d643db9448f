package rounds

import (
	"fmt"

	"github.com/scagent/scagent/tasks"
)

// A task that was repeated only for its temporary files had succeeded. If the repetition fails, the job keeps the earlier
// result. Only the callers that have waited for that round get an error, and a later caller starts another round.

// isFailedRemake reports whether a task was started to recreate lost files, and ended without
// success.
func (j *Job) isFailedRemake(id tasks.ID) bool {
	in, _, found := j.find(id)
	if !found || in == j.rounds[0] || !IsRemake(in.Options) {
		return false
	}

	t, err := j.source.Task(id)
	return err == nil && t.State.Final() && t.State != tasks.StateDone
}

// roundOf returns the number of the round that contains a task. The first run has the number 0.
func (j *Job) roundOf(id tasks.ID) int {
	in, _, found := j.find(id)
	if !found || in == j.rounds[0] {
		return 0
	}
	return in.Options.Round.Number
}

// checkRemade returns an error if a task in lost was already repeated without success, in the round
// numbered awaited or a later one.
func (j *Job) checkRemade(lost []plannedTask, awaited int) error {
	if awaited <= 0 {
		return nil
	}

	for _, t := range lost {
		ids := j.tasksAt(t.position)
		last := ids[len(ids)-1]
		if last != t.id && j.roundOf(last) >= awaited && !j.isWithdrawn(last) {
			return fmt.Errorf("%w, and job %s failed to recreate them; hint: before you try again, see why with: scagent status %s",
				ErrCannotRemake, j.id.Short(), last)
		}
	}
	return nil
}
