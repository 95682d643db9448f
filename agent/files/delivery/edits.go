package delivery

import (
	"bytes"
	"crypto/sha256"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/tree"
)

// An input that a task has not changed comes back like any other result, but it never replaces a file that
// was edited here meanwhile.

// editGuard decides for the results of one task which files here must stay.
type editGuard struct {
	sent    tasks.Sent
	guessed bool      // the task has no record; sent assumes that it was sent from the current directory
	started time.Time // of the task, by the worker's clock

	inputs map[string]tree.Entry // results that may be unchanged inputs, by their names in the work directory
}

// newEditGuard returns the guard for a task. sent may be nil.
func newEditGuard(t *api.TaskStatus, sent *tasks.Sent) *editGuard {
	g := &editGuard{inputs: map[string]tree.Entry{}}
	if t.StartedAt != nil {
		g.started = t.StartedAt.Time
	}

	switch {
	case sent != nil:
		g.sent = *sent
	case t.QueuedAt != nil:
		g.sent = tasks.Sent{At: t.QueuedAt.Time, Sources: []tasks.Source{{Name: ".", Path: "."}}}
		g.guessed = true
	}
	return g
}

// watch remembers a result for keeps if it may be an unchanged input. If the worker
// does not know, the time decides: an input has the time of its source, which is before the task began.
func (g *editGuard) watch(e *tree.Entry) {
	old := e.ModTime.Before(g.sent.At) && e.ModTime.Before(g.started)
	unchanged := e.Change == tree.Unchanged || e.Change == tree.ChangeUnknown && old
	if unchanged && !e.Mode.IsDir() {
		g.inputs[e.Name] = *e
	}
}

// keeps reports whether the file at the path here stays. Otherwise the result called name, which is at
// the path arrived, replaces it.
func (g *editGuard) keeps(name, arrived, here string) bool {
	e, watched := g.inputs[name]
	if !watched {
		return false
	}

	st, err := os.Lstat(here)
	if err != nil || !g.mayBeEdited(&e, here, st) {
		return false
	}

	modeEdited := st.Mode().IsRegular() && st.Mode() != e.Mode && changeTime(here, st).After(g.sent.At)
	return modeEdited || !sameContent(arrived, here)
}

// maxWriteDelay is how much later than its content the rest of a file changes when a program writes it.
const maxWriteDelay = 5 * time.Millisecond

// mayBeEdited reports whether a difference between the result e and the file here is an edit. The file may also be
// the result of another task, which e has to replace.
func (g *editGuard) mayBeEdited(e *tree.Entry, here string, st fs.FileInfo) bool {
	changed := changeTime(here, st)
	isSource := g.isSource(e.Name, st)

	if e.Change != tree.Unchanged { // it may also be an old file that the task has unpacked or renamed
		return isSource && changed.After(g.sent.At)
	}

	if isSource && (!g.guessed || st.ModTime().After(e.ModTime)) {
		return true
	}

	// A result has the time of its worker, and so is older than its arrival.
	writtenHere := changed.Sub(st.ModTime()).Abs() <= maxWriteDelay
	return writtenHere && st.ModTime().After(g.sent.At)
}

// isSource reports whether the input called name was read from the place of a file.
func (g *editGuard) isSource(name string, file fs.FileInfo) bool {
	return slices.ContainsFunc(g.sent.Sources, func(s tasks.Source) bool {
		below := name
		if s.Name != "." {
			rest, found := strings.CutPrefix(name+"/", s.Name+"/")
			if !found {
				return false
			}
			below = rest
		}

		source, err := os.Lstat(filepath.Join(s.Path, filepath.FromSlash(below)))
		return err == nil && os.SameFile(source, file)
	})
}

// sameContent reports whether a result and the file here are links with one target, or have the same bytes.
func sameContent(arrived, here string) bool {
	if want, err := os.Readlink(arrived); err == nil {
		got, err := os.Readlink(here)
		return err == nil && got == want
	}

	a, errArrived := os.Stat(arrived)
	b, errHere := os.Stat(here)
	bothExist := errArrived == nil && errHere == nil
	if !bothExist || !b.Mode().IsRegular() || a.Size() != b.Size() {
		return false
	}

	want, errArrived := contentHash(arrived)
	got, errHere := contentHash(here)
	return errArrived == nil && errHere == nil && bytes.Equal(got, want)
}

func contentHash(file string) ([]byte, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	h := sha256.New()
	_, err = io.Copy(h, f)
	return h.Sum(nil), err
}

// keptNote says that an edited file has stayed.
func keptNote(file string) string {
	return "kept " + file + ": it was changed here, and the task has not changed the copy that was sent"
}
