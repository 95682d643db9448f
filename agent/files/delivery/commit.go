package delivery

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/delivery/ledger"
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
	d.syncChangedInputs()
	d.each(d.move, func(f *arrival) bool { return f.Mode.IsRegular() })

	// Links come last, because each may replace one through which files arrive.
	d.each(d.moveLink, isSymbolicLink)
}

// syncChangedInputs syncs the results that will replace their inputs, of which no copy is saved. A power cut could
// otherwise lose both versions.
func (d *outputs) syncChangedInputs() {
	var changed []*arrival
	var paths []string
	for _, f := range d.files {
		mayBeChanged := f.Change != tree.Made && f.Change != tree.Unchanged
		if f.isWanted && f.staged != "" && mayBeChanged && d.subjectOf(f).replacesFileOfUser() {
			changed = append(changed, f)
			paths = append(paths, f.staged)
		}
	}

	if err := ledger.SyncFiles(paths); err != nil {
		for _, f := range changed {
			d.fail(f, fmt.Errorf("%s: %w", f.to.path, tree.WithoutTemporary(err)))
		}
	}
}

// makeDirectory makes an empty directory. Others are made for their contents, which may have places elsewhere.
func (d *outputs) makeDirectory(f *arrival) error {
	if _, err := d.paths.make(f.to); err != nil {
		return err
	}

	d.done.Unsynced = append(d.done.Unsynced, f.to.path)
	if f.isPartial {
		d.partial = f.to.path
	}
	return nil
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

	if now, err := os.Lstat(at); err == nil && now.Mode() != mode { // a chmod can clear the set-gid bit
		os.Chmod(at, mode)
	}
	if isNew || d.committed && f.isWanted && !d.task.Reused {
		os.Chtimes(at, f.ModTime, f.ModTime)
	}
}
