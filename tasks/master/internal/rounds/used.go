package rounds

import (
	"errors"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
)

// TempUsed calls add with the tasks.Outcome.TempUsed of each position. If o belongs to a round that
// recreates files, the earlier results that this round replaces are ignored.
func (j *Job) TempUsed(o *tasks.Options, add func(used string)) error {
	var replaced []uint32
	if IsRemake(o) {
		replaced = o.Round.Positions
	}

	for position := range j.positions() {
		ids := j.tasksAt(position)
		if _, isReplaced := slices.BinarySearch(replaced, uint32(position)); isReplaced {
			ids = slices.DeleteFunc(ids, func(id tasks.ID) bool { return j.roundOf(id) < o.Round.Number })
		}

		used, err := j.tempUsedBy(ids)
		if err != nil {
			return err
		}
		add(used)
	}
	return nil
}

// tempUsedBy returns the TempUsed of the newest successful task among ids. If none succeeded, it
// returns the TempUsed of the newest task that left a checkpoint.
func (j *Job) tempUsedBy(ids []tasks.ID) (used string, _ error) {
	for _, id := range slices.Backward(ids) {
		t, err := j.source.Task(id)
		switch {
		case errors.Is(err, tasks.ErrUnknown), errors.Is(err, record.ErrFormat): // the job has no such result
		case err != nil:
			return "", err
		case t.State == tasks.StateDone:
			return t.TempUsed, nil
		case t.Checkpoint != nil && used == "":
			used = t.TempUsed
		}
	}
	return used, nil
}
