package lazyfs

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/catalog"
)

const (
	maxMisses     = 2000 // per run
	maxMissedRuns = 64
)

// runMisses collects the failed lookups of all the tasks of one run. The tasks share the kernel's
// cache of failed lookups, so each task reveals only some of them.
type runMisses struct {
	known   map[catalog.Miss]bool
	pending []catalog.Miss // not reported yet
}

func (u *Use) addMiss(m catalog.Miss) {
	v := u.view
	v.mu.Lock()
	defer v.mu.Unlock()

	of := v.misses[u.run]
	if of == nil {
		if len(v.misses) >= maxMissedRuns {
			v.dropMissesOfIdleRunsLocked()
		}
		of = &runMisses{known: map[catalog.Miss]bool{}}
		v.misses[u.run] = of
	}

	if m.IsValid() && !of.known[m] && len(of.known) < maxMisses {
		of.known[m] = true
		of.pending = append(of.pending, m)
	}
}

// sharesView reports whether another run is using the view too. If not, it records u's run as the
// latest, so that the next different run begins by calling forgetMisses.
func (u *Use) sharesView() bool {
	v := u.view
	v.mu.Lock()
	defer v.mu.Unlock()

	for other := range v.uses {
		if other.run != u.run {
			return true
		}
	}
	v.lastRun = u.run
	return false
}

func (v *view) dropMissesOfIdleRunsLocked() {
	active := map[tasks.ID]*runMisses{}
	for u := range v.uses {
		active[u.run] = v.misses[u.run]
	}
	v.misses = active
}

// ReportMisses returns the run's unreported misses as the text for tasks.Cause.MissedPaths, or ""
// if there are none. They are marked as reported only if the task succeeded, because a later
// attempt may replace a failed result.
func (u *Use) ReportMisses(digest string, hasSucceeded bool) string {
	v := u.view
	v.mu.Lock()
	defer v.mu.Unlock()

	of := v.misses[u.run]
	if of == nil || len(of.pending) == 0 {
		return ""
	}

	slices.SortStableFunc(of.pending, func(a, b catalog.Miss) int { return cmp.Compare(v.depthInSection(a.Path), v.depthInSection(b.Path)) })
	text, count := catalog.EncodeMisses(digest, of.pending)
	if hasSucceeded {
		of.pending = of.pending[count:]
	}
	return text
}

// depthInSection returns how deep file is inside one of the snapshot's sections, or 0 if it is outside
// them all, where no files were uploaded. A file that is missing deep inside a section is most likely
// missing on the submitter's host too.
func (v *view) depthInSection(file string) int {
	for dir := path.Dir(file); dir != "/"; dir = path.Dir(dir) {
		if v.sections[dir] {
			return strings.Count(file[len(dir):], "/")
		}
	}
	return 0
}
