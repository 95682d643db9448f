package delivery

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/files/delivery/decide"
	"github.com/scagent/scagent/agent/files/delivery/local"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// An -out file comes with the time at which the task wrote it. Tools such as make need another:
//
//   - A file that replaces different contents gets the time of its arrival, so that whatever was
//     built here from the old contents is out of date.
//   - If an input has changed here since its upload, all results are older than that change, so that
//     they are out of date themselves.
//   - The results stay in the order in which the task wrote them.

// writtenTogether is a group of staged files with the same time on the worker, such as hard links.
type writtenTogether struct {
	files   []*arrival
	written time.Time // on the worker
	time    time.Time // here
}

// dateResults gives the staged files the times that they should have at their destinations.
func (d *outputs) dateResults() {
	groups := d.groupByTime()
	if len(groups) == 0 {
		return
	}

	now := timeOnDiskOf(groups[0].files[0].staged)
	d.latest = d.latestTime(now)

	var previous time.Time
	for i, g := range groups {
		g.time = laterOf(g.written, previous.Add(local.TimeStep))
		for _, f := range g.files {
			g.time = laterOf(g.time, d.timeNeededBy(f, now))
		}

		following := time.Duration(len(groups) - 1 - i)
		g.time = earlierOf(g.time, d.latest.Add(-following*local.TimeStep))
		previous = g.time

		for _, f := range g.files {
			if !g.time.Equal(g.written) {
				os.Chtimes(f.staged, time.Time{}, g.time) // if the file is missing, moving it reports that
			}
		}
	}
}

// groupByTime returns the staged files that the task has written, oldest first.
func (d *outputs) groupByTime() (groups []*writtenTogether) {
	byTime := map[int64]*writtenTogether{}
	for _, f := range d.files {
		isStaged := f.isWanted && f.Mode.IsRegular() && f.staged != "" && f.staged != f.to.path
		keepsItsTime := f.Change == filetree.Unchanged && !d.task.Reused
		if !isStaged || d.isValue(f) || keepsItsTime {
			continue
		}

		info, err := os.Lstat(f.staged)
		if err != nil {
			continue
		}

		g := byTime[info.ModTime().UnixNano()]
		if g == nil {
			g = &writtenTogether{written: info.ModTime()}
			byTime[info.ModTime().UnixNano()] = g
			groups = append(groups, g)
		}
		g.files = append(g.files, f)
	}

	slices.SortFunc(groups, func(a, b *writtenTogether) int { return a.written.Compare(b.written) })
	return groups
}

// timeNeededBy returns the earliest time that a result may have, given the file at its destination.
// It returns zero if any time will do.
func (d *outputs) timeNeededBy(f *arrival, now time.Time) time.Time {
	if d.task.Reused { // it may be older than its inputs
		return now
	}

	s := d.subjectOf(f)
	if s.Present == nil {
		return time.Time{}
	}

	f.compared = s.Present
	f.isAsCompared = s.Holds(decide.AsArriving)
	switch {
	case !f.isAsCompared:
		return now
	case s.Holds(decide.AsDelivered): // a second download must not take back the time of the first
		return s.Present.ModTime()
	}
	return time.Time{}
}

// latestTime returns the latest time that a result may have: one at which the task's inputs were
// still as they were uploaded.
func (d *outputs) latestTime(now time.Time) time.Time {
	if d.inputs.isGuessed {
		return now
	}

	isReplaced := map[string]bool{} // the user's edit of such an input is moved to the saved files
	for _, f := range d.files {
		if f.isWanted && f.Change != filetree.Unchanged {
			isReplaced[d.r.absolute(f.to.path)] = true
		}
	}

	latest := now
	for _, source := range d.inputs.Sources {
		search := d.r.searchInput(source.Path, d.inputs.At, now)
		latest = earlierOf(latest, search.at)

		for path, changed := range search.changed {
			if !isReplaced[path] {
				latest = earlierOf(latest, justBefore(changed, d.inputs.At))
			}
		}
	}
	return latest
}

// justBefore returns a time before a change. It is in an earlier second, for tools that compare
// whole seconds, unless it would then be older than the upload.
func justBefore(change, sentAt time.Time) time.Time {
	if t := change.Truncate(time.Second).Add(-local.TimeStep); t.After(sentAt) {
		return t
	}
	return change.Add(-local.TimeStep)
}

// inputSearch lists the files in an uploaded file or directory that have changed since the upload.
type inputSearch struct {
	sentAt  time.Time
	at      time.Time            // when the search began, by the disk's clock
	changed map[string]time.Time // modification times, by real path
	expires time.Time            // until then, later tasks use this search instead of a new one
}

// searchPause is how many times its own duration the search of a directory is reused. It keeps a
// large input that all tasks of a list share from slowing their delivery.
const searchPause = 20

// searchInput looks for changes to the input at path, which was uploaded at sentAt.
func (r *Receiver) searchInput(path string, sentAt, now time.Time) *inputSearch {
	if last := r.inputSearches[path]; last != nil && last.sentAt.Equal(sentAt) && time.Now().Before(last.expires) {
		return last
	}

	search := &inputSearch{sentAt: sentAt, at: now, changed: map[string]time.Time{}}
	top, err := filetree.RealPath(path)
	if err != nil {
		return search
	}
	check := func(name string, info fs.FileInfo) {
		if file := filepath.Join(top, name); r.isChangedInput(local.With(local.Paths{}, file, info), sentAt) {
			search.changed[file] = info.ModTime()
		}
	}

	if info, err := os.Lstat(top); err == nil && info.Mode().IsRegular() {
		check(".", info)
		return search
	}

	began := time.Now()
	local.Search(top, func(name string, info fs.FileInfo) {
		if !local.IsHidden(info) {
			check(name, info)
		}
	})
	search.expires = time.Now().Add(searchPause * time.Since(began))
	r.inputSearches[path] = search
	return search
}

// isChangedInput reports whether the user or another job has written f since sentAt.
func (r *Receiver) isChangedInput(f *local.File, sentAt time.Time) bool {
	if !f.ModTime().After(sentAt) || !f.LastChange().After(sentAt) {
		return false
	}
	if maker := f.Maker(r.ledger); maker != nil {
		return !maker.SentAt.Equal(sentAt)
	}
	return !f.HasWriter() // a file that is open for writing is a log
}

// timeOnDiskOf returns the time that a file would get if it were written now, next to a staged file.
func timeOnDiskOf(staged string) time.Time {
	dir, err := os.OpenRoot(filepath.Dir(staged))
	if err != nil {
		return time.Now()
	}
	defer dir.Close()

	now, err := changes.Now(dir)
	if err != nil {
		return time.Now()
	}
	return now
}

func earlierOf(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

func laterOf(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
