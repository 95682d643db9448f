package workdir

import (
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks/store/changes"
)

// projectWatch is the projectBaseline of a call. It reads only the directories in which something has happened.
type projectWatch struct {
	baseline *baseline
	area     *area
	dirs     map[string]*knownDir // by their names, with slashes

	began time.Time
	found []changes.Change // by the last look
}

func newProjectWatch(b *baseline, a *area) *projectWatch {
	w := &projectWatch{baseline: b, area: a, dirs: map[string]*knownDir{}}
	for _, dir := range b.dirs {
		if dir.area == a {
			w.dirs[filepath.ToSlash(dir.name)] = dir
		}
	}
	return w
}

func (w *projectWatch) time() time.Time { return w.began }

func (w *projectWatch) compare() ([]changes.Change, error) { return w.found, nil }

func (w *projectWatch) hadDir(name string) bool { return w.dirs[name] != nil }

func (w *projectWatch) had(name string) bool {
	dir := w.dirs[path.Dir(name)]
	if dir == nil {
		return false
	}

	_, had := dir.entries[path.Base(name)]
	return had
}

// eachUnsettled calls do with the present entries of each directory that may have changed, from the top down. One that is gone
// shows in the directory above it.
func (w *projectWatch) eachUnsettled(do func(name string, now map[string]changes.Stamp)) error {
	w.baseline.poll()

	byLength := func(a, b *knownDir) int {
		return len(strings.TrimSuffix(a.name, ".")) - len(strings.TrimSuffix(b.name, "."))
	}
	for _, dir := range slices.SortedFunc(maps.Keys(w.area.unsettled), byLength) {
		name := filepath.ToSlash(dir.name)
		if w.dirs[name] != dir || !w.isRealDir(name) {
			continue
		}

		now, err := w.list(dir)
		if err != nil {
			return err
		}
		do(name, now)
	}
	return nil
}

func (w *projectWatch) isRealDir(name string) bool {
	for ; name != "."; name = path.Dir(name) {
		if st, err := w.area.storedRoot.Lstat(name); err != nil || !st.IsDir() {
			return false
		}
	}
	return true
}

func (w *projectWatch) list(dir *knownDir) (map[string]changes.Stamp, error) {
	files, err := dir.list()

	now := make(map[string]changes.Stamp, len(files))
	for _, st := range files {
		now[st.Name()] = changes.StampOf(st)
	}
	return now, err
}

// look returns the changes since settle.
func (w *projectWatch) look() ([]changes.Change, error) {
	kinds := map[string]changes.Kind{}
	err := w.eachUnsettled(func(dir string, now map[string]changes.Stamp) { w.compareDir(dir, now, kinds) })

	var found []changes.Change
	for _, name := range slices.Sorted(maps.Keys(kinds)) {
		found = append(found, changes.Change{Name: name, Kind: kinds[name]})
	}
	return found, err
}

func (w *projectWatch) compareDir(dir string, now map[string]changes.Stamp, kinds map[string]changes.Kind) {
	before := w.dirs[dir].entries
	for base := range now {
		if _, had := before[base]; !had {
			kinds[path.Join(dir, base)] = changes.Created
		}
	}

	for base, old := range before {
		present, exists := now[base]
		if present.IsUnchanged(old) {
			continue
		}

		name := path.Join(dir, base)
		kinds[name] = changes.Changed
		if !exists {
			kinds[name] = changes.Removed
		}

		// A renamed directory reports nothing about its entries.
		if below := w.dirs[name]; below != nil {
			var entries map[string]changes.Stamp
			if present.Mode.IsDir() {
				entries, _ = w.list(below) // the copy of the results reports an error
			}
			w.compareDir(name, entries, kinds)
		}
	}
}

// settle makes the present state the baseline.
func (w *projectWatch) settle() error {
	dirsBefore := len(w.baseline.dirs)
	err := w.eachUnsettled(w.adopt)
	clear(w.area.unsettled)

	if len(w.baseline.dirs) > dirsBefore {
		w.baseline.drop(func(dir *knownDir) bool { return dir.area == w.area && w.dirs[filepath.ToSlash(dir.name)] != dir })
	}
	return err
}

func (w *projectWatch) adopt(name string, now map[string]changes.Stamp) {
	dir := w.dirs[name]
	for base, old := range dir.entries {
		if old.Mode.IsDir() && !now[base].IsUnchanged(old) {
			w.forget(path.Join(name, base))
		}
	}

	// It may have been removed and made again, with the same number.
	w.baseline.notifier.watch(filepath.Join(w.area.stored, name), dir)
	dir.entries = now

	for base, present := range now {
		if !present.Mode.IsDir() {
			continue
		}
		if below := path.Join(name, base); w.dirs[below] == nil {
			w.dirs[below] = w.baseline.add(w.area, filepath.FromSlash(below))
			entries, _ := w.list(w.dirs[below]) // after an error, a comparison fails too
			w.adopt(below, entries)
		}
	}
}

func (w *projectWatch) forget(name string) {
	dir := w.dirs[name]
	if dir == nil {
		return
	}

	delete(w.dirs, name)
	for base, old := range dir.entries {
		if old.Mode.IsDir() {
			w.forget(path.Join(name, base))
		}
	}
}
