package workdir

import (
	"io/fs"
	"maps"
	"os"
	"slices"
	"time"
)

// Programs such as make compare file times, but the clocks of two hosts differ. So some times are
// replaced by new ones that keep only their order (a ranking):
//
//   - Uploaded files whose times are in the worker's future are moved to just before the task
//     starts.
//   - Files that the task has written get times just after Project.SentAt. They are then newer than
//     everything that was uploaded, and older than any edit that the task didn't see.
//
// That is enough for build products inside the project. project_keptbuild.go handles products that
// stay on the worker.

// rankStep is the gap between consecutive times in a ranking. Common file systems store finer
// times.
const rankStep = time.Microsecond

// ranking maps a set of times to new times in the same order, which are rankStep apart and start
// just after the time after.
type ranking struct {
	times []time.Time // sorted, each once
	after time.Time
}

func newRanking(times []time.Time, after time.Time) ranking {
	slices.SortFunc(times, time.Time.Compare)
	return ranking{times: slices.CompactFunc(times, time.Time.Equal), after: after}
}

// of returns the new time for t, or t itself if it isn't one of the ranked times.
func (r ranking) of(t time.Time) time.Time {
	rank, isRanked := slices.BinarySearchFunc(r.times, t, time.Time.Compare)
	if !isRanked {
		return t
	}
	return r.after.Add(time.Duration(rank+1) * rankStep)
}

// moveIntoPast makes sure that no file or directory below root is newer than latest. If any is, it
// gives all entries that are newer than recent a time just after recent, in the same order, and
// returns true.
func moveIntoPast(root *os.Root, recent, latest time.Time) (hasMoved bool, _ error) {
	times := map[string]time.Time{}
	hasFuture := false

	err := walkBelow(root, ".", func(name string, e fs.DirEntry) {
		info, err := e.Info()
		if err == nil && e.Type() != fs.ModeSymlink && info.ModTime().After(recent) {
			times[name] = info.ModTime()
			hasFuture = hasFuture || info.ModTime().After(latest)
		}
	})
	if err != nil || !hasFuture {
		return false, err
	}

	ranks := newRanking(slices.Collect(maps.Values(times)), recent)
	for name, t := range times {
		if err := root.Chtimes(name, time.Time{}, ranks.of(t)); err != nil {
			return true, err
		}
	}
	return true, nil
}

// rankWrittenItems decides which times the results of a project get.
func (c *collector) rankWrittenItems() {
	sentAt := c.a.Task.Project.SentAt
	if sentAt.IsZero() {
		return
	}

	var written []time.Time
	infos := make([]fs.FileInfo, len(c.items))
	for i, it := range c.items {
		st, err := c.stat(it.name)
		if err != nil {
			continue
		}

		infos[i] = st
		if !st.ModTime().Before(c.dir.baseline.time()) {
			written = append(written, st.ModTime())
		}
	}
	c.times = newRanking(written, sentAt)

	planned := taskTimesOf(c.ctx)
	for i, st := range infos {
		if st != nil {
			planned.noteResult(c.items[i].name, st, c.times.of(st.ModTime()))
		}
	}
}
