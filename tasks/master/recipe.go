package master

import (
	"cmp"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/jobfiles"
	"github.com/scagent/scagent/tasks/master/internal/record"
)

// A run whose tasks make temporary files is their recipe. Until it is removed, it keeps its inputs and the files that it
// took from other jobs. It is not removed while an open run or another recipe takes its files.

// recipes has what ended recipes keep. Master.mu guards it.
type recipes struct {
	m *Master // constant

	taken  map[tasks.ID][]jobfiles.Set // by ended recipe: its files of other jobs, which may be nil
	givers map[tasks.ID][]tasks.ID     // by open run or ended recipe: the jobs whose files it takes
	takers map[tasks.ID]int            // how often givers has the id of a job or a task
}

func newRecipes(m *Master) recipes {
	return recipes{m: m, taken: map[tasks.ID][]jobfiles.Set{}, givers: map[tasks.ID][]tasks.ID{}, takers: map[tasks.ID]int{}}
}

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

// protectGivers protects the recipes whose files a run takes, until remove. when may be nil.
func (rs *recipes) protectGivers(run tasks.ID, when *tasks.Start) {
	if when == nil || len(when.Files) == 0 || rs.givers[run] != nil {
		return
	}

	rs.givers[run] = when.Files
	for _, id := range when.Files {
		rs.takers[id]++
	}
}

// runEnded is called before an ended run releases the files of other jobs. It may be called again.
func (rs *recipes) runEnded(r *Run) {
	switch {
	case r.isRecipeLocked():
		rs.keep(r.id, r.startRecordLocked())
	case r.Options.Start != nil:
		rs.remove(r.id)
	}
}

// keep adds an ended recipe, unless it was added before. start may be nil.
func (rs *recipes) keep(run tasks.ID, start *record.Start) {
	if _, kept := rs.taken[run]; kept {
		return
	}

	rs.taken[run] = nil
	if start != nil {
		rs.taken[run] = start.Files
		eachOwnContent(start.Files, rs.m.cfg.Contents.Hold)
	}
}

// restore adds an ended run of the journal if it is a recipe.
func (rs *recipes) restore(run tasks.ID, rec *record.Run) {
	if rec.Recipe {
		rs.protectGivers(run, rec.Options.Start)
		rs.keep(run, rec.Start)
	}
}

// remove releases all that a run keeps or protects.
func (rs *recipes) remove(run tasks.ID) {
	eachOwnContent(rs.taken[run], rs.m.cfg.Contents.Release)
	delete(rs.taken, run)

	for _, id := range rs.givers[run] {
		rs.takers[id]--
		if rs.takers[id] == 0 {
			delete(rs.takers, id)
		}
	}
	delete(rs.givers, run)
}

// eachOwnContent calls do with the contents that this node stores. The others are temporary, and can be made again.
func eachOwnContent(jobs []jobfiles.Set, do func(*tasks.Content)) {
	jobfiles.EachContent(jobs, func(c *tasks.Content) {
		if c.Holder == "" {
			do(c)
		}
	})
}

// protects reports whether an item is a recipe that another run may need.
func (rs *recipes) protects(e *retainedItem) bool {
	_, isRecipe := rs.taken[e.id]
	return isRecipe && e.isAmong(rs.takers)
}

// storedStartLocked is startRecordLocked for the journal, where an ended recipe still lists the files of other jobs.
func (r *Run) storedStartLocked() *record.Start {
	files := r.m.recipes.taken[r.id]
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
	m := st.m
	met := setOf(st.Met)

	for _, run := range slices.Backward(m.retried.runsOf(st.run.id)) {
		for _, set := range m.recipes.taken[run] {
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
