package master

import (
	"cmp"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/idset"
	"github.com/scagent/scagent/tasks/master/internal/jobfiles"
	"github.com/scagent/scagent/tasks/master/internal/record"
)

// A run whose tasks create temporary files is called their recipe, because it can recreate them.
// Until it is removed, it keeps its inputs and the files that it took from other jobs. It isn't
// removed while an open run or another recipe uses its files.

// noteRecipeLocked makes r a recipe if one of its tasks makes temporary files.
func (r *Run) noteRecipeLocked(t *tasks.Task) {
	if len(t.OutputsTemp) > 0 && r.durable {
		r.allocExtraLocked().isRecipe = true
	}
}

func (r *Run) isRecipeLocked() bool { return r.extra != nil && r.extra.isRecipe }

// mayRunAgain reports whether t may be rerun after ending in state s, in which case its inputs must
// be kept.
func (t *task) mayRunAgain(s tasks.State) bool {
	return s != tasks.StateDone || t.run.isRecipeLocked()
}

// storedStartLocked returns the start record of r to write to the journal. Unlike
// startRecordLocked, it still lists the files from other jobs after a recipe has ended.
func (r *Run) storedStartLocked() *record.Start {
	files := r.m.retention.TakenBy(r.id)
	if files == nil {
		return r.startRecordLocked()
	}

	rec := *cmp.Or(r.startRecordLocked(), &record.Start{})
	rec.Files = files
	return &rec
}

// inheritFilesLocked is for a round that recreates lost temporary files. It gives the round the
// files that its job most recently took from other jobs, because those jobs may have been
// downloaded or removed since.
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
