package delivery

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/files/delivery/decide"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks/store/tree"
)

// commit gives the received files their names.
func (d *outputs) commit() {
	d.committed = true

	isParent := map[string]bool{}
	for _, f := range d.files {
		isParent[path.Dir(f.Name)] = true
	}

	d.each(d.stageHardLink, isHardLink)
	d.each(d.makeDirectory, func(f *arrival) bool { return f.Mode.IsDir() && !isParent[f.Name] })
	d.each(d.move, func(f *arrival) bool { return f.Mode.IsRegular() })

	// Links come last, because each may replace one through which files arrive.
	d.each(d.moveLink, isSymbolicLink)
}

// makeDirectory makes an empty directory. Others are made for their contents, which may have places elsewhere.
func (d *outputs) makeDirectory(f *arrival) error {
	if _, err := d.paths.make(f.to); err != nil {
		return err
	}

	d.unsynced = append(d.unsynced, f.to.path)
	if f.isPartial {
		d.partial = f.to.path
	}
	return nil
}

// move renames a staged file or link to its destination, unless the file there must stay.
func (d *outputs) move(f *arrival) error {
	switch f.staged {
	case "":
		return fmt.Errorf("%s: the worker has not sent its content", f.to.path)
	case f.to.path: // see keepIfPresent
		d.countWritten(f)
		return nil
	}

	dir, err := d.paths.make(f.to.parent())
	if err != nil {
		return err
	}

	s := d.subjectOf(f)
	decision := decide.Output(s.holds)
	switch decision.Action {
	case decide.Skip:
		if d.task.Reused {
			d.countWritten(f)
		}
		return nil
	case decide.Keep:
		d.keep(f, decision.Reason)
		return nil
	case decide.Conflict:
		return fmt.Errorf("%s: %s; get this one by: scagent fetch -out-dir DIR ID", f.to.path, decision.Reason)
	}

	if dir.returnedLink != "" && s.Present != nil && !s.Present.Equals(s.Arriving) {
		return returnedLinkError(dir.returnedLink, "results would replace files behind it")
	}
	if err := d.write(s); err != nil {
		return fmt.Errorf("%s: %w", f.to.path, tree.WithoutTemporary(err))
	}

	d.countWritten(f)
	return nil
}

func (d *outputs) keep(f *arrival, why decide.Reason) {
	d.r.tally.Kept++

	kept := note.New(note.Kept, "kept %s: it %s", f.to.path, why)
	if why == decide.Newer {
		kept = note.New(note.Kept, "kept %s, which %s; to replace it: scagent fetch %s", f.to.path, why, d.task.ID.Short())
	}
	d.notes = append(d.notes, kept)
}

func (d *outputs) write(s *subject) error {
	if d.task.Reused && s.Mode.IsRegular() { // with its old time, make would miss the change
		os.Chtimes(s.staged, time.Now(), time.Now()) // the rename reports a missing file
	}

	if isSymbolicLink(s.arrival) {
		if s.Present.Equals(s.Arriving) { // a link of the user that was sent with the task stays the user's
			return nil
		}
		os.Remove(s.to.path) // it may be an empty directory
	}
	return os.Rename(s.staged, s.to.path)
}

func (d *outputs) countWritten(f *arrival) {
	d.r.countWritten(f.to.path)
	if f.isPartial {
		d.partial = f.to.path
	}
	if !d.isValue(f) {
		d.unsynced = append(d.unsynced, f.to.path)
	}
}

// finish removes the temporary directories, and then gives the task's directories their modes and times.
func (d *outputs) finish() {
	d.remove()

	// A directory comes after those in it, because its mode may forbid access to them.
	dirs := slices.DeleteFunc(slices.Clone(d.files), func(f *arrival) bool { return !f.Mode.IsDir() })
	slices.SortFunc(dirs, func(a, b *arrival) int { return strings.Compare(b.Name, a.Name) })
	for _, f := range dirs {
		d.finishDirectory(f)
	}
}

// finishDirectory sets the mode and the time of a directory. It ignores errors, because results may arrive in the
// directory of another user.
func (d *outputs) finishDirectory(f *arrival) {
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
