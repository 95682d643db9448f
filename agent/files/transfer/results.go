package transfer

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/tree"
)

// ResultWriter writes the results of map's inputs to their places here. It writes them to a temporary
// directory beside the place first, and moves them when they are complete.
type ResultWriter struct {
	FileWriter
	Only  []string // patterns of the wanted files; none: all
	Moved int      // number of files that WritePlaces has written
	Kept  int      // number of edited files that it has not replaced
	// Written gets the path of each written file, unless it is nil. The paths in taken belong to results of other jobs.
	Written, Taken map[string]bool

	Swept map[string]bool // directories from which sweep has removed the files of killed runs

	placed localNames // of the results that WritePlaces has written
}

// WritePlaces writes the files of a task to their places, and those without a place to the subdirectory sub. outputs are
// the patterns of all -out. A file that cannot be written does not stop the others: the first such error is returned, and
// later ones are notes.
func (w *ResultWriter) WritePlaces(ctx context.Context, t *api.TaskStatus, places []Place, sub string, outputs []string) (notes []string, err error) {
	if len(t.Outputs) == 0 {
		return nil, nil
	}

	base := w.Dir
	switch {
	case len(places) > 0:
		base = w.placed.inDir(filepath.Dir(places[0].Here), "", true)
	case filepath.IsAbs(sub):
		base = filepath.Dir(sub)
	}

	stage, err := w.stage(base)
	if err != nil { // the other files may have a place that can be written
		stage, err = w.stage(w.Dir)
	}
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(stage)

	to := FileWriter{Client: w.Client, Dir: stage, Elsewhere: w.Elsewhere, Resumer: w.Resumer, verifies: w.verifies}
	guard := newEditGuard(t, w.Sent)
	notes, err = to.writeGuarded(ctx, "", t, guard)

	m := mover{
		ResultWriter: w,
		stage:        stage,
		staged:       &to.names,
		places:       places,
		subdirectory: sub,
		state:        t.State,
		patterns:     w.patternsOf(t, outputs),
		guard:        guard,
	}
	var unfit *NoRoomError
	if errors.As(err, &unfit) {
		err = unfit.only(m.wants)
	} else if err != nil {
		return notes, err
	}

	filepath.WalkDir(stage, func(at string, e fs.DirEntry, failed error) error {
		if failed == nil && at != stage {
			failed = m.move(at, e)
		}
		switch {
		case failed != nil && err == nil:
			err = fmt.Errorf("write %w", failed)
		case failed != nil:
			notes = append(notes, "write "+failed.Error())
		}
		return nil
	})

	notes = slices.Concat(notes, w.placed.takeNotes(), m.keptNotes)
	if m.lastFailed != "" {
		notes = append(notes, failedNote(m.lastFailed))
	}
	return notes, err
}

// mover moves the results of a task to their places.
type mover struct {
	*ResultWriter
	stage        string
	staged       *localNames // of the files in stage
	places       []Place
	subdirectory string        // for results without a place
	state        tasks.State   // of the task
	patterns     *tasks.Origin // of its outputs
	guard        *editGuard
	keptNotes    []string // on the edited files that have stayed
	lastFailed   string   // the last file that got the ending of a failed task
}

// destination returns the path for the result called name. failed says that it has the ending of a failed task.
func (m *mover) destination(name string, isDir bool) (to destination, failed bool) {
	arrival := tree.ArrivalName(name, m.state, m.patterns)
	failed = arrival != name
	chosen := chosenElements(name, slices.Concat(m.patterns.Outputs, m.patterns.OutputsAlways))

	for _, p := range m.places {
		if below, ok := strings.CutPrefix(name, p.Name); ok && (below == "" || below[0] == '/') {
			if failed {
				p.Here += tree.FailedSuffix
			}
			return destination{m.placed.inDir(p.Here, below, isDir), min(chosen, strings.Count(below, "/"))}, failed
		}
	}

	if filepath.IsAbs(m.subdirectory) {
		return destination{m.placed.inDir(m.subdirectory, arrival, isDir), chosen}, failed
	}
	return destination{m.placed.inDir(filepath.Join(m.Dir, m.subdirectory), arrival, isDir), chosen}, failed
}

// wants reports whether a pattern matches the path of a file or its last element.
func (w *ResultWriter) wants(name string) bool {
	return len(w.Only) == 0 || slices.ContainsFunc(w.Only, func(pattern string) bool {
		whole, _ := path.Match(pattern, name) // fetchFlags has checked the pattern
		last, _ := path.Match(pattern, path.Base(name))
		return whole || last || matchesParent(pattern, name)
	})
}

// matchesParent reports whether a pattern matches a directory above a file.
func matchesParent(pattern, name string) bool {
	for dir := path.Dir(name); dir != path.Dir(dir); dir = path.Dir(dir) {
		if matches, _ := path.Match(path.Clean(pattern), dir); matches {
			return true
		}
	}
	return false
}

func (m *mover) move(at string, e fs.DirEntry) error {
	staged, err := filepath.Rel(m.stage, at)
	if err != nil {
		return err
	}

	name := m.staged.wanted(filepath.ToSlash(staged))
	if !m.wants(name) {
		return nil
	}

	if e.IsDir() {
		if err := os.Chmod(at, 0o700); err != nil { // so that files can be moved out of it
			return err
		}
		if files, err := os.ReadDir(at); err != nil || len(files) > 0 {
			return err
		}

		to, _ := m.destination(name, true)
		return to.mkdirAll()
	}

	dest, failed := m.destination(name, false)
	to := dest.path
	if m.guard.keeps(name, at, to) {
		m.Kept++
		m.keptNotes = append(m.keptNotes, keptNote(to))
		return nil
	}

	if m.Taken[to] {
		return fmt.Errorf("%s: another of these jobs has a result of that name; get this one by: scagent fetch -out-dir DIR ID", to)
	}

	if err := dest.parent().mkdirAll(); err != nil {
		return err
	}
	if e.Type() == fs.ModeSymlink {
		if err := m.checkLink(at, dest); err != nil {
			return err
		}
	}
	if err := moveFile(at, to); err != nil {
		return err
	}

	if m.Written != nil {
		m.Written[to] = true
	}
	m.Moved++
	if failed {
		m.lastFailed = to
	}
	return nil
}

// moveFile renames a file, or copies it to another file system.
func moveFile(from, to string) error {
	err := os.Rename(from, to)
	if err == nil {
		return nil
	}
	if !errors.Is(err, errOtherFileSystem) {
		return fmt.Errorf("%s: %w", to, tree.WithoutTemporary(err))
	}

	st, err := os.Lstat(from)
	if err != nil {
		return err
	}
	if !st.Mode().IsRegular() {
		return fmt.Errorf("%s: only regular files can be moved to another file system", to)
	}

	src, err := os.Open(from)
	if err != nil {
		return err
	}
	defer src.Close()

	root, err := os.OpenRoot(filepath.Dir(to))
	if err != nil {
		return err
	}
	defer root.Close()

	u := tree.NewUnpacker(root)
	u.Replace = true
	if err := u.File(filepath.Base(to), st.Mode(), src, st.Size()); err != nil {
		return errors.Join(err, u.Finish()) // Finish releases the directory
	}

	u.Later(tree.Entry{Name: filepath.Base(to), ModTime: st.ModTime()})
	return u.Finish()
}

// stage makes a temporary directory in dir.
func (w *ResultWriter) stage(dir string) (string, error) {
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return "", err
	}

	host, err := os.Hostname()
	if err != nil {
		return "", err
	}
	ours := tree.TemporaryPrefix + filepath.Base(host) + "-"

	if !w.Swept[dir] {
		w.Swept[dir] = true
		sweep(dir, ours)
	}

	stage, err := os.MkdirTemp(dir, ours+strconv.Itoa(os.Getpid())+"-")
	if err != nil {
		return "", fmt.Errorf("write into the directory %s: %w", dir, tree.WithoutTemporary(err))
	}
	return stage, nil
}

// sweep removes the temporary directories that killed runs of this host have left in dir. After an
// error they stay.
func sweep(dir, ours string) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		rest, ok := strings.CutPrefix(e.Name(), ours)
		number, _, _ := strings.Cut(rest, "-")
		if pid, err := strconv.Atoi(number); ok && err == nil && !isRunning(pid) {
			os.RemoveAll(filepath.Join(dir, e.Name()))
		}
	}
}

// isRunning reports whether there is a process with the number.
func isRunning(pid int) bool {
	p, err := os.FindProcess(pid)
	return err == nil && !errors.Is(p.Signal(syscall.Signal(0)), os.ErrProcessDone)
}

// Place is the path of a result in the work directory, and its path here.
type Place struct{ Name, Here string }
