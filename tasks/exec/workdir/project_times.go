package workdir

import (
	"io/fs"
	"maps"
	"os"
	"slices"
	"time"
)

// Programs such as make compare the times of files, and the clocks of two hosts differ. So times are replaced by their ranks:
//
//   - Sent files that would lie in the worker's future move to just before the start of the task.
//   - Files that the task has written get times just after Project.SentAt. They are then newer than all that was sent,
//     and older than each edit that the task has not seen.
//
// That is enough for build products inside the project. For those that stay on the worker, see project_keptbuild.go.

// rankStep separates two ranks. Common file systems store finer times.
const rankStep = time.Microsecond

// ranking maps some times to consecutive ones in the same order.
type ranking struct {
	times []time.Time // sorted, each once
	after time.Time
}

func newRanking(times []time.Time, after time.Time) ranking {
	slices.SortFunc(times, time.Time.Compare)
	return ranking{times: slices.CompactFunc(times, time.Time.Equal), after: after}
}

// of returns any other time unchanged.
func (r ranking) of(t time.Time) time.Time {
	rank, isRanked := slices.BinarySearchFunc(r.times, t, time.Time.Compare)
	if !isRanked {
		return t
	}
	return r.after.Add(time.Duration(rank+1) * rankStep)
}

// moveIntoPast does nothing unless a file or directory is newer than now. If one is, it moves all that are newer than
// recent to just after that time, and reports true.
func moveIntoPast(root *os.Root, recent, now time.Time) (hasMoved bool, _ error) {
	times := map[string]time.Time{}
	hasFuture := false

	err := walkBelow(root, ".", func(name string, e fs.DirEntry) {
		info, err := e.Info()
		if err == nil && e.Type() != fs.ModeSymlink && info.ModTime().After(recent) {
			times[name] = info.ModTime()
			hasFuture = hasFuture || info.ModTime().After(now)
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
