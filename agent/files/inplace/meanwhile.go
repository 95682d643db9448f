package inplace

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/delivery/local"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// Results are backdated to the time of submission, so that make notices a source file that was
// edited while the job ran. But then a target that was built in the meantime, from an older version
// of a result, looks up to date. No single time is right for both cases, so ChangedMeanwhile finds
// such files for a warning.

// maxSearchedEntries limits how many entries ChangedMeanwhile examines, since it also searches
// directories that weren't uploaded.
const maxSearchedEntries = 400_000

// ChangedMeanwhile returns the files that this user or another job has written between the submission and the last result.
func (d *Directory) ChangedMeanwhile() (changed filetree.NameList) {
	top, err := os.Stat(d.top)
	if err != nil || d.lastArrival.IsZero() || d.isAside {
		return changed
	}

	searched := 0
	for dirs := []string{"."}; len(dirs) > 0 && searched < maxSearchedEntries; dirs = dirs[1:] {
		entries := d.visibleEntries(dirs[0])
		searched += len(entries)

		for _, e := range entries {
			switch name := path.Join(dirs[0], e.Name()); {
			case e.IsDir() && changes.StampOf(e).Device == changes.StampOf(top).Device:
				dirs = append(dirs, name)
			case d.wasWrittenMeanwhile(name, e):
				changed.Add(name)
			}
		}
	}
	return changed
}

// visibleEntries returns the sorted entries of a directory, except for hidden files and
// __pycache__, which programs write for their own use.
func (d *Directory) visibleEntries(dir string) []fs.FileInfo {
	f, err := os.Open(filepath.Join(d.top, dir))
	if err != nil {
		return nil
	}
	defer f.Close()

	entries, _ := f.Readdir(-1) // after an error, use the entries that were read
	entries = slices.DeleteFunc(entries, func(e fs.FileInfo) bool { return strings.HasPrefix(e.Name(), ".") || e.Name() == "__pycache__" })
	slices.SortFunc(entries, func(a, b fs.FileInfo) int { return strings.Compare(a.Name(), b.Name()) })
	return entries
}

func (d *Directory) wasWrittenMeanwhile(name string, info fs.FileInfo) bool {
	if !changes.StampOf(info).LastChange().After(d.project.SentAt) || !info.Mode().IsRegular() || !local.IsMine(info) {
		return false
	}
	if d.written[name] || slices.Contains(d.project.Logs, name) {
		return false
	}

	f := local.With(local.Paths{}, filepath.Join(d.top, name), info)
	if maker := f.Maker(d.ledger); maker != nil { // another job's result is backdated too
		return !d.ownStates[maker.SentAt.UnixNano()] && !f.LastChange().After(d.lastArrival)
	}

	isInTime := info.ModTime().After(d.project.SentAt) && !info.ModTime().After(d.lastArrival)
	return isInTime && !f.HasWriter() // a file that is open for writing is a log
}
