package retention

import (
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/jobfiles"
	"github.com/scagent/scagent/tasks/master/internal/record"
)

// recipes tracks which runs must be kept because other runs depend on them. A recipe is a run that
// can be repeated to recreate lost temporary files.
type recipes struct {
	taken  map[tasks.ID][]jobfiles.Set // for each ended recipe, its input files from other jobs; may be nil
	givers map[tasks.ID][]tasks.ID     // for each open run or ended recipe, the jobs whose files it uses
	takers map[tasks.ID]int            // how often each job or task id appears in givers
	pinned map[tasks.ID]int            // the ids passed to Pin
}

func newRecipes() recipes {
	return recipes{
		taken:  map[tasks.ID][]jobfiles.Set{},
		givers: map[tasks.ID][]tasks.ID{},
		takers: map[tasks.ID]int{},
		pinned: map[tasks.ID]int{},
	}
}

// Pin keeps a run, or the run of a task, for as long as the Store exists.
func (s *Store) Pin(id tasks.ID) { s.pinned[id]++ }

// TakenBy returns the input files from other jobs that are kept for an ended run, so that it can
// recreate its temporary files.
func (s *Store) TakenBy(run tasks.ID) []jobfiles.Set { return s.taken[run] }

// isNeeded reports whether another run may need an item.
func (s *Store) isNeeded(e *Item) bool {
	_, isRecipe := s.taken[e.ID]
	return isRecipe && e.isAmong(s.takers) || e.isAmong(s.pinned)
}

// ProtectGivers protects the recipes whose files run uses as inputs, until ForgetRecipe is called
// for run. when may be nil.
func (s *Store) ProtectGivers(run tasks.ID, when *tasks.Start) {
	if when == nil || len(when.Files) == 0 || s.givers[run] != nil {
		return
	}

	s.givers[run] = when.Files
	for _, id := range when.Files {
		s.takers[id]++
	}
}

// KeepRecipe registers an ended run as a recipe, and holds its input files from other jobs. It does
// nothing if the run is already registered. start may be nil.
func (s *Store) KeepRecipe(run tasks.ID, start *record.Start) {
	if _, kept := s.taken[run]; kept {
		return
	}

	s.taken[run] = nil
	if start != nil {
		s.taken[run] = start.Files
		eachOwnContent(start.Files, s.cfg.Contents.Hold)
	}
}

// RestoreRecipe registers an ended run that was read from the journal, if the run is a recipe.
func (s *Store) RestoreRecipe(run tasks.ID, rec *record.Run) {
	if rec.Recipe {
		s.ProtectGivers(run, rec.Options.Start)
		s.KeepRecipe(run, rec.Start)
	}
}

// ForgetRecipe releases the files that KeepRecipe held for run, and the protection that
// ProtectGivers gave to other runs.
func (s *Store) ForgetRecipe(run tasks.ID) {
	eachOwnContent(s.taken[run], s.cfg.Contents.Release)
	delete(s.taken, run)

	for _, id := range s.givers[run] {
		s.takers[id]--
		if s.takers[id] == 0 {
			delete(s.takers, id)
		}
	}
	delete(s.givers, run)
}

// eachOwnContent calls do with each content of the jobs that is stored on this node. It skips
// temporary files, which stay on workers and can be recreated.
func eachOwnContent(jobs []jobfiles.Set, do func(*tasks.Content)) {
	jobfiles.EachContent(jobs, func(c *tasks.Content) {
		if c.Holder == "" {
			do(c)
		}
	})
}

// OpenTakerOf returns an open run that depends on the files of an ended run. The open run either
// uses them as inputs, or may need them to recreate lost files.
func (s *Store) OpenTakerOf(run tasks.ID) (taker tasks.ID, found bool) {
	e := s.FindEnded(run)
	if e == nil {
		return taker, false
	}

	for taker, givers := range s.givers {
		if !slices.ContainsFunc(givers, func(id tasks.ID) bool { return e.isAmong(map[tasks.ID]int{id: 1}) }) {
			continue
		}
		if s.FindEnded(taker) == nil {
			return taker, true
		}

		if _, isRecipe := s.taken[run]; isRecipe {
			if further, found := s.OpenTakerOf(taker); found {
				return further, true
			}
		}
	}
	return taker, false
}
