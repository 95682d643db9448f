package master

import (
	"cmp"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/idset"
	"github.com/scagent/scagent/tasks/master/internal/jobfiles"
	"github.com/scagent/scagent/tasks/master/internal/record"
)

// A run whose tasks make temporary files is their recipe. Until it is removed, it keeps its inputs and the files that it
// took from other jobs. It is not removed while an open run or another recipe takes its files.

// noteRecipeLocked makes r a recipe if one of its tasks makes temporary files.
func (r *Run) noteRecipeLocked(t *tasks.Task) {
	if len(t.OutputsTemp) > 0 && r.durable {
		r.allocExtraLocked().isRecipe = true
	}
}

func (r *Run) isRecipeLocked() bool { return r.extra != nil && r.extra.isRecipe }

// mayRunAgain reports whether a round may repeat t after it has ended in a state. It then keeps its inputs.
func (t *task) mayRunAgain(s tasks.State) bool {
	return s != tasks.StateDone || t.run.isRecipeLocked()
}

// storedStartLocked is startRecordLocked for the journal, where an ended recipe still lists the files of other jobs.
func (r *Run) storedStartLocked() *record.Start {
	files := r.m.retention.TakenBy(r.id)
	if files == nil {
		return r.startRecordLocked()
	}

	rec := *cmp.Or(r.startRecordLocked(), &record.Start{})
	rec.Files = files
	return &rec
}

// inheritFilesLocked gives a round that makes lost files again the newest files that its job took from others. Those jobs
// may have been fetched or removed since.
func (st *start) inheritFilesLocked() {
	m := st.run.m
	met := idset.Of(st.Met)

	for _, run := range slices.Backward(m.retention.RunsOf(st.run.id)) {
		for _, set := range m.retention.TakenBy(run) {
			if met[set.Job] {
				continue
			}

			met[set.Job] = true
			st.Met = append(st.Met, set.Job)
			st.Files = append(st.Files, set)
			jobfiles.EachContent([]jobfiles.Set{set}, m.cfg.Contents.Hold)
		}
	}
}
