package workdir

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/changes"
)

// area is a tree of files in which a resident process writes.
type area struct {
	stored string   // has the files; of an overlay only the upper layer, so the size of a setup does not matter
	seen   string   // leads to the files as the process sees them
	lower  []string // the other layers of an overlay

	storedRoot, seenRoot *os.Root

	apart string // a directory that another area has; may be empty

	// unsettled is set for a project, which restore leaves alone. It has the directories that may have changed.
	unsettled map[*knownDir]bool

	parts partCopies // which the Resident manages

	discard func(name string) // learns of each new or changed file; may be nil
}

// knownDir is a directory with the entries that all calls share.
type knownDir struct {
	area    *area
	name    string
	entries map[string]changes.Stamp
}

// baseline is the state of the files of a resident process before its first call.
type baseline struct {
	areas    []*area
	dirs     []*knownDir // those nearer to the top come first
	notifier *notifier

	pending   []*knownDir // restore must compare these
	unwatched []*knownDir // the notifier reports no changes of these
}

func newBaseline(areas []*area) (*baseline, error) {
	b := &baseline{areas: areas, notifier: newNotifier()}
	if err := b.record(); err != nil {
		b.close()
		return nil, err
	}
	return b, nil
}

func (b *baseline) record() (err error) {
	for _, a := range b.areas {
		if a.storedRoot, err = os.OpenRoot(a.stored); err != nil {
			return err
		}
		if a.seenRoot, err = os.OpenRoot(a.seen); err != nil {
			return err
		}
		b.add(a, ".")
	}

	for i := 0; i < len(b.dirs); i++ { // the list grows
		dir := b.dirs[i]
		files, _ := dir.list() // after an error, a comparison fails too

		for _, st := range files {
			dir.entries[st.Name()] = changes.StampOf(st)
			if st.IsDir() {
				b.add(dir.area, filepath.Join(dir.name, st.Name()))
			}
		}
	}
	return nil
}

// add adds a directory without entries.
func (b *baseline) add(a *area, name string) *knownDir {
	dir := &knownDir{area: a, name: name, entries: map[string]changes.Stamp{}}
	b.dirs = append(b.dirs, dir)

	watched := b.notifier.watch(filepath.Join(a.stored, name), dir)
	if watched && a.seen != a.stored { // older kernels report a write only in the overlay, and a copy from below only in the layer
		watched = b.notifier.watch(filepath.Join(a.seen, name), dir)
	}
	if !watched {
		b.unwatched = append(b.unwatched, dir)
	}
	return dir
}

func (dir *knownDir) discard(st fs.FileInfo) {
	if dir.area.discard != nil {
		dir.area.discard(filepath.Join(dir.name, st.Name()))
	}
}

func (dir *knownDir) list() ([]fs.FileInfo, error) {
	f, err := dir.area.storedRoot.Open(dir.name + "/.") // with the dot, opening a pipe fails and does not block
	if err != nil {
		return nil, err
	}
	defer f.Close()

	files, err := f.Readdir(-1)
	return slices.DeleteFunc(files, func(st fs.FileInfo) bool {
		_, isPart := dir.area.parts[st.Name()]
		isApart := dir.name == "." && st.Name() == dir.area.apart
		return isPart || isApart || st.Name() == project.BytecodeCache
	}), err
}

// restore removes the files that are not in the baseline. It fails if another file has changed.
// It compares each directory that is not known to be unchanged.
func (b *baseline) restore() error {
	b.poll()

	dirs := b.pending
	b.pending = nil
	return b.restoreDirs(dirs)
}

// poll notes the directories that may have changed since its last call.
func (b *baseline) poll() {
	changed, known := b.notifier.changed()
	changed = append(changed, b.unwatched...)
	if !known {
		changed = b.dirs
	}

	for _, dir := range changed {
		if dir.area.unsettled != nil {
			dir.area.unsettled[dir] = true
		} else {
			b.pending = append(b.pending, dir)
		}
	}
}

// drop forgets the directories that are gone.
func (b *baseline) drop(isGone func(*knownDir) bool) {
	b.dirs = slices.DeleteFunc(b.dirs, isGone)
	b.unwatched = slices.DeleteFunc(b.unwatched, isGone)
}

func (b *baseline) restoreDirs(dirs []*knownDir) error {
	for _, dir := range dirs {
		if err := b.restoreDir(dir); err != nil {
			return err
		}
	}
	return nil
}

func (b *baseline) restoreDir(dir *knownDir) error {
	files, err := dir.list()
	if err != nil {
		return err
	}

	missing := len(dir.entries)
	for _, st := range files {
		switch before, shared := dir.entries[st.Name()]; {
		case !shared:
			err = b.removeNew(dir, st)
		case !before.LooksUnchanged(changes.StampOf(st)):
			dir.discard(st)
			err = sharedFileChanged(filepath.Join(dir.name, st.Name()))
		default:
			missing--
		}
		if err != nil {
			return err
		}
	}

	if missing > 0 {
		return sharedFileChanged(dir.name)
	}
	return nil
}

// removeNew removes a file that has appeared in dir. In the upper layer of an overlay, it may stand for a file from below.
func (b *baseline) removeNew(dir *knownDir, st fs.FileInfo) error {
	a := dir.area
	name := filepath.Join(dir.name, st.Name())

	below := statInLayers(a.lower, name)
	switch {
	case below == nil:
		dir.discard(st)
		return a.seenRoot.RemoveAll(name)
	case !st.IsDir() || st.Mode() != below.Mode() || a.hidesLower(name):
		dir.discard(st)
		return sharedFileChanged(name)
	}

	dir.entries[st.Name()] = changes.StampOf(st)
	return b.restoreDir(b.add(a, name))
}

// hidesLower reports whether a directory of an overlay lacks a file from below, because it was removed and made again.
func (a *area) hidesLower(dir string) bool {
	for _, layer := range a.lower {
		entries, _ := os.ReadDir(filepath.Join(layer, dir)) // an error: this layer does not have it
		if len(entries) == 0 {
			continue
		}

		if _, err := a.seenRoot.Lstat(filepath.Join(dir, entries[0].Name())); err != nil {
			return true
		}
	}
	return false
}

// statInLayers returns the state of a file in the last layer that has it, or nil.
func statInLayers(layers []string, name string) fs.FileInfo {
	for _, layer := range slices.Backward(layers) {
		if st, err := os.Lstat(filepath.Join(layer, name)); err == nil {
			return st
		}
	}
	return nil
}

func sharedFileChanged(name string) error {
	return fmt.Errorf("the call has changed %.80q, which all calls share", name)
}

func (b *baseline) close() {
	b.notifier.close()
	for _, a := range b.areas {
		for _, root := range []*os.Root{a.storedRoot, a.seenRoot} {
			if root != nil {
				root.Close()
			}
		}
	}
}
