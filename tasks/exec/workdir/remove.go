package workdir

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/exec/workdir/internal/shortcut"
)

// elsewhere is the suffix of the file in which Elsewhere stores a path.
const elsewhere = ".elsewhere"

// Elsewhere records that the attempt is about to make a file or directory outside of root, at
// an absolute path. Remove and RemoveRoot remove it too. An attempt can have one such path.
func (d *Dir) Elsewhere(path string) error {
	if err := os.WriteFile(d.base+elsewhere, []byte(path), 0o600); err != nil {
		return internal("work directory", err)
	}
	d.hasElsewhere = true
	return nil
}

// Remove removes the directory and everything in it. It does not follow symbolic
// links, and it also removes read-only directories. It may be called twice.
func (d *Dir) Remove() error {
	d.Close()
	if sp := d.spare; sp != nil {
		*d = Dir{}
		return sp.giveBack()
	}

	if d.path == "" { // a spare directory that was already given back
		return nil
	}

	var err error
	if d.hasElsewhere {
		err = remove(d.base + elsewhere)
	}

	// Most tasks leave no files, so their directories can be removed without listing them.
	syscall.Rmdir(d.Tmp())
	if syscall.Rmdir(d.path) == nil {
		return err
	}
	return errors.Join(err, taskfs.RemoveAll(d.path))
}

// RemoveRoot removes root with all work directories in and beside it, the links of its shortcut, and the
// paths that Elsewhere recorded. It stops when ctx ends. No process may use the directories any more.
func RemoveRoot(ctx context.Context, root string) error {
	taskfs.RemoveAll(shortcut.Dir(root)) // fails only if another user has the name, and then there are no links
	st, err := os.Lstat(root)
	if err != nil || !st.IsDir() {
		return taskfs.RemoveAll(root)
	}

	os.Chmod(root, st.Mode().Perm()|0o700) // a task may have removed its permissions; any error shows up below
	FreeStablePaths(root)

	dirs, err := os.ReadDir(root)
	errs := []error{err}
	for _, e := range dirs {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		errs = append(errs, remove(filepath.Join(root, e.Name())))
	}
	return errors.Join(append(errs, taskfs.RemoveAll(root))...)
}

// remove removes a directory or file. If it is a file written by Elsewhere, remove first removes
// the path recorded in it.
func remove(path string) error {
	if st, err := os.Lstat(path); err == nil && st.Mode().IsRegular() && strings.HasSuffix(path, elsewhere) {
		if to, err := os.ReadFile(path); err == nil && filepath.IsAbs(string(to)) {
			if err := taskfs.RemoveAll(string(to)); err != nil {
				return err
			}
		}
	}
	return taskfs.RemoveAll(path)
}
