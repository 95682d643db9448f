package delivery

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/delivery/ledger"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// commit moves the staged files to their destinations.
func (d *outputs) commit() {
	d.committed = true

	isParent := map[string]bool{}
	for _, f := range d.files {
		isParent[path.Dir(f.Name)] = true
	}

	d.each(d.stageHardLink, isHardLink)
	d.each(d.makeDirectory, func(f *arrival) bool { return f.Mode.IsDir() && !isParent[f.Name] })
	d.dateResults()
	d.syncChangedInputs()
	d.each(d.move, func(f *arrival) bool { return f.Mode.IsRegular() })

	// Symbolic links come last, because a new link may replace one that the paths of other files
	// pass through.
	d.each(d.moveLink, isSymbolicLink)
}

// syncChangedInputs syncs the staged results that are about to replace their own input files. No
// backup of those inputs is made, so a power cut could otherwise lose both versions.
func (d *outputs) syncChangedInputs() {
	var changed []*arrival
	var paths []string
	for _, f := range d.files {
		mayBeChanged := f.Change != filetree.Made && f.Change != filetree.Unchanged
		if f.isWanted && f.staged != "" && mayBeChanged && d.subjectOf(f).replacesFileOfUser() {
			changed = append(changed, f)
			paths = append(paths, f.staged)
		}
	}

	if err := ledger.SyncFiles(paths); err != nil {
		for _, f := range changed {
			d.fail(f, fmt.Errorf("%s: %w", f.to.path, filetree.WithoutTemporary(err)))
		}
	}
}

// makeDirectory creates a directory that the task returned empty. Other directories are created
// only when a file needs them, because their contents may be mapped to other paths.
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

// finish removes the temporary directories, and then sets the modes and times of the directories
// that the task returned.
func (d *outputs) finish() {
	d.remove()

	// Subdirectories come before their parent, because the parent's mode may forbid access to them.
	dirs := slices.DeleteFunc(slices.Clone(d.files), func(f *arrival) bool { return !f.Mode.IsDir() })
	slices.SortFunc(dirs, func(a, b *arrival) int { return strings.Compare(b.Name, a.Name) })
	for _, f := range dirs {
		d.finishDirectory(f)
	}
}

// finishDirectory sets the mode and the time of a directory. It ignores errors, because the
// directory may belong to another user.
func (d *outputs) finishDirectory(f *arrival) {
	at := f.to.path
	mode, isDir := d.paths.modeOf(f.to)
	if !isDir {
		return
	}

	// If a new directory has the default mode, the task didn't choose it, so the local umask
	// applies. An existing directory keeps its mode.
	isNew := d.paths.made[at]
	if isNew && f.Mode.Perm() != filetree.ParentMode {
		mode = mode&^fs.ModePerm | f.Mode.Perm()
	}

	if now, err := os.Lstat(at); err == nil && now.Mode() != mode { // a needless chmod could clear the set-gid bit
		os.Chmod(at, mode)
	}
	if isNew || d.committed && f.isWanted && !d.task.Reused {
		modTime := earlierOf(f.ModTime, cmp.Or(d.latest, f.ModTime))
		os.Chtimes(at, modTime, modTime)
	}
}
