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
	maxMisses     = 2000 // of one run
	maxMissedRuns = 64
)

// runMisses has the failed lookups of the tasks of one run. They share the kernel's cache, so each task causes only some.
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

// sharesView reports whether another run uses the view. Otherwise the next such run begins with forgetMisses.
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

// ReportMisses returns the text for tasks.Cause.MissedPaths, or "". Only a success uses the misses up, because a further
// attempt may replace a failure.
func (u *Use) ReportMisses(digest string, hasSucceeded bool) string {
	v := u.view
	v.mu.Lock()
	defer v.mu.Unlock()

	of := v.misses[u.run]
	if of == nil || len(of.pending) == 0 {
		return ""
	}

	slices.SortStableFunc(of.pending, func(a, b catalog.Miss) int { return cmp.Compare(v.depthInPart(a.Path), v.depthInPart(b.Path)) })
	text, count := catalog.EncodeMisses(digest, of.pending)
	if hasSucceeded {
		of.pending = of.pending[count:]
	}
	return text
}

// depthInPart is 0 outside the parts of the snapshot, where all has stayed at home. Deep in a part, a file that is missing
// here is most likely missing there too.
func (v *view) depthInPart(file string) int {
	for dir := path.Dir(file); dir != "/"; dir = path.Dir(dir) {
		if v.parts[dir] {
			return strings.Count(file[len(dir):], "/")
		}
	}
	return 0
}
