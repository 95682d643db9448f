package retention

import (
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/jobfiles"
	"github.com/scagent/scagent/tasks/master/internal/record"
)

// recipes has the reasons why runs need other runs. A recipe is a run that can make lost temporary files again.
type recipes struct {
	taken  map[tasks.ID][]jobfiles.Set // by ended recipe: its files of other jobs, which may be nil
	givers map[tasks.ID][]tasks.ID     // by open run or ended recipe: the jobs whose files it takes
	takers map[tasks.ID]int            // how often givers has the id of a job or a task
	pinned map[tasks.ID]int            // see Pin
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

// TakenBy returns the files of other jobs that an ended recipe keeps.
func (s *Store) TakenBy(run tasks.ID) []jobfiles.Set { return s.taken[run] }

// isNeeded reports whether another run may need an item.
func (s *Store) isNeeded(e *Item) bool {
	_, isRecipe := s.taken[e.ID]
	return isRecipe && e.isAmong(s.takers) || e.isAmong(s.pinned)
}

// ProtectGivers protects the recipes whose files a run takes, until ForgetRecipe. when may be nil.
func (s *Store) ProtectGivers(run tasks.ID, when *tasks.Start) {
	if when == nil || len(when.Files) == 0 || s.givers[run] != nil {
		return
	}

	s.givers[run] = when.Files
	for _, id := range when.Files {
		s.takers[id]++
	}
}

// KeepRecipe adds an ended recipe, unless it was added before. start may be nil.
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

// RestoreRecipe adds an ended run of the journal if it is a recipe.
func (s *Store) RestoreRecipe(run tasks.ID, rec *record.Run) {
	if rec.Recipe {
		s.ProtectGivers(run, rec.Options.Start)
		s.KeepRecipe(run, rec.Start)
	}
}

// ForgetRecipe releases all that a run keeps or protects.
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

// eachOwnContent calls do with the contents that this node stores. The others are temporary, and can be made again.
func eachOwnContent(jobs []jobfiles.Set, do func(*tasks.Content)) {
	jobfiles.EachContent(jobs, func(c *tasks.Content) {
		if c.Holder == "" {
			do(c)
		}
	})
}

// OpenTakerOf returns an open run that takes the files of an ended one, or that may have to make lost files from them.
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
