package projectdir

import (
	"cmp"
	"encoding/hex"
	"io/fs"
	"path/filepath"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/scagent/scagent/agent/files/sums"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// maxLooseFiles limits the loose files of a task, because each adds to its size and costs a request.
const maxLooseFiles = 512

// OpenResults returns the hashes of the large results that were delivered to the project at top, by
// the paths of their files.
func OpenResults(top string) *sums.Index { return sums.Open(filepath.Join(RecordDir(top), "results")) }

// LooseFile is a large, unchanged result of an earlier job (see project.LooseFiles).
type LooseFile struct {
	Name    string
	Path    string
	Mode    fs.FileMode
	ModTime time.Time
	Size    int64
	Hash    string
}

// TakeOutResults removes the large results of earlier jobs from Parts, and returns them. If there
// are any, Parts then has at least two elements.
func (l *Listing) TakeOutResults() (files []LooseFile) {
	results := OpenResults(l.top)
	defer results.Save()

	for i := range l.entries {
		e := &l.entries[i]
		if !e.mayBeLoose() {
			continue
		}

		path := l.pathOf(e.name)
		if sum, isResult := results.Remembered(path); isResult {
			mode := filetree.InputMode(path, e.mode)
			files = append(files, LooseFile{e.name, path, mode, e.modTime, e.stamp.Size, hex.EncodeToString(sum[:])})
		}
	}
	if len(files) == 0 {
		return nil
	}

	slices.SortStableFunc(files, func(a, b LooseFile) int { return cmp.Compare(b.Size, a.Size) })
	files = files[:min(len(files), maxLooseFiles)]
	for _, f := range files {
		l.find(f.Name).isLoose = true
	}

	l.divide()
	if len(l.Parts) == 1 {
		l.Parts = append(l.Parts, &Part{listing: l})
	}
	return files
}

// mayBeLoose reports whether a tasks.Input can describe e, and e is large enough for one.
func (e *entry) mayBeLoose() bool {
	if !e.mode.IsRegular() || e.mode.Perm() == 0 || e.stamp.Size < project.MinLooseBytes {
		return false
	}
	return project.RepositoryOf(e.name) == "" && utf8.ValidString(e.name) && tasks.CheckName(e.name) == nil
}
