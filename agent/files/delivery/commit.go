package delivery

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks/store/tree"
)

// commit gives the received files their names.
func (d *delivery) commit() {
	d.committed = true

	isParent := map[string]bool{}
	for _, f := range d.files {
		isParent[path.Dir(f.Name)] = true
	}

	d.each(d.stageHardLink, func(f *arrival) bool { return f.Same != "" })
	d.each(d.makeDirectory, func(f *arrival) bool { return f.Mode.IsDir() && !isParent[f.Name] })
	d.each(d.move, func(f *arrival) bool { return f.Mode.IsRegular() })

	// Links come last, because each may replace one through which files arrive.
	d.each(d.moveLink, func(f *arrival) bool { return f.Mode.Type() == fs.ModeSymlink })
}

// each does a step for the wanted files of a kind.
func (d *delivery) each(step func(*arrival) error, isOfKind func(*arrival) bool) {
	for _, f := range d.files {
		if !f.isWanted || !isOfKind(f) {
			continue
		}
		if err := step(f); err != nil {
			d.fail(f, err)
			continue
		}
		d.w.noteUnsynced(f.to.path, f.Mode)
	}
}

// stageHardLink stages a further name of a received file. On another disk, that is a copy.
func (d *delivery) stageHardLink(f *arrival) error {
	same := d.byName[path.Clean(f.Same)]
	if same == nil || same.staged == "" {
		return fmt.Errorf("%s: it is a hard link to %.200q, which has not arrived", f.to.path, f.Same)
	}

	at, err := d.temporaryPath(f)
	if err != nil {
		return err
	}
	if err := os.Link(same.staged, at); err == nil {
		f.staged = at
		return nil
	}

	content, err := os.Open(same.staged)
	if err != nil {
		return err
	}
	defer content.Close()

	f.Mode = same.Mode
	f.ModTime = same.ModTime
	return d.stageFile(f, func(to *os.File) error {
		_, err := tree.CopySparse(to, content)
		return err
	})
}

// makeDirectory makes an empty directory. Others are made for their contents, which may have places elsewhere.
func (d *delivery) makeDirectory(f *arrival) error {
	if _, err := d.paths.make(f.to); err != nil {
		return err
	}

	if f.isPartial {
		d.partial = f.to.path
	}
	return nil
}

// move renames a staged file or link to its destination, unless the file there must stay.
func (d *delivery) move(f *arrival) error {
	to := f.to.path
	if f.staged == "" {
		return fmt.Errorf("%s: the worker has not sent its content", to)
	}
	if d.isPresent(f) {
		d.countWritten(f)
		return nil
	}

	dir, err := d.paths.make(f.to.parent())
	if err != nil {
		return err
	}

	if d.guard.keeps(f.Name, f.staged, to) {
		d.w.Kept++
		d.notes = append(d.notes, keptNote(to))
		return nil
	}
	if d.w.KeepsNewer && d.findsNewerFile(f) {
		if f.wouldChangeFile() {
			d.w.Kept++
			d.notes = append(d.notes, fmt.Sprintf("kept %s, which is newer than the result; to replace it: scagent fetch %s", to, d.task.ID.Short()))
		}
		return nil
	}
	if dir.returnedLink != "" && f.wouldChangeFile() {
		return returnedLinkError(dir.returnedLink, "results would replace files behind it")
	}
	if d.w.Taken[to] {
		return fmt.Errorf("%s: another of these jobs has a result of that name; get this one by: scagent fetch -out-dir DIR ID", to)
	}

	if d.task.Reused && f.Mode.IsRegular() { // with its old time, make would miss the change
		os.Chtimes(f.staged, time.Now(), time.Now()) // the rename reports a missing file
	}

	if err := f.rename(); err != nil {
		return fmt.Errorf("%s: %w", to, tree.WithoutTemporary(err))
	}

	d.countWritten(f)
	return nil
}

func (d *delivery) countWritten(f *arrival) {
	d.w.Moved++
	if d.w.Written != nil {
		d.w.Written[f.to.path] = true
	}
	if f.isPartial {
		d.partial = f.to.path
	}
}

// findsNewerFile reports whether the destination was changed after f was made. A task may give a file an old time, so its start counts too.
func (d *delivery) findsNewerFile(f *arrival) bool {
	here, err := os.Lstat(f.to.path)
	return err == nil && here.ModTime().After(f.ModTime) && here.ModTime().After(d.guard.started)
}

// wouldChangeFile reports whether the destination exists, and differs from the staged file.
func (f *arrival) wouldChangeFile() bool {
	_, err := os.Lstat(f.to.path)
	return err == nil && !sameContent(f.staged, f.to.path)
}

func (f *arrival) rename() error {
	if f.Mode.Type() == fs.ModeSymlink {
		if sameContent(f.staged, f.to.path) { // a link of the user that was sent with the task stays the user's
			return nil
		}
		os.Remove(f.to.path) // it may be an empty directory
	}
	return os.Rename(f.staged, f.to.path)
}

// finish removes the temporary directories, and then gives the task's directories their modes and times.
func (d *delivery) finish() {
	for _, stage := range d.stages {
		os.RemoveAll(stage) // after an error, a later run removes it
	}

	// A directory comes after those in it, because its mode may forbid access to them.
	dirs := slices.DeleteFunc(slices.Clone(d.files), func(f *arrival) bool { return !f.Mode.IsDir() })
	slices.SortFunc(dirs, func(a, b *arrival) int { return strings.Compare(b.Name, a.Name) })
	for _, f := range dirs {
		d.finishDirectory(f)
	}
}

// finishDirectory sets the mode and the time of a directory. It ignores errors, because results may arrive in the
// directory of another user.
func (d *delivery) finishDirectory(f *arrival) {
	at := f.to.path
	mode, isDir := d.paths.modeOf(f.to)
	if !isDir {
		return
	}

	// The usual mode is no choice of the task, so the umask applies. An existing directory keeps its mode.
	isNew := d.paths.made[at]
	if isNew && f.Mode.Perm() != tree.ParentMode {
		mode = mode&^fs.ModePerm | f.Mode.Perm()
	}

	os.Chmod(at, mode)
	if isNew || d.committed && f.isWanted && !d.task.Reused {
		os.Chtimes(at, f.ModTime, f.ModTime)
	}
}
