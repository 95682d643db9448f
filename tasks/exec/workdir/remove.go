package workdir

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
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
	return errors.Join(err, RemoveAll(d.path))
}

// RemoveRoot removes root with all work directories in and beside it, the links of its Shortcut, and the
// paths that Elsewhere recorded. It stops when ctx ends. No process may use the directories any more.
func RemoveRoot(ctx context.Context, root string) error {
	RemoveAll(shortcutPath(root)) // fails only if another user has the name, and then there are no links
	st, err := os.Lstat(root)
	if err != nil || !st.IsDir() {
		return RemoveAll(root)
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
	return errors.Join(append(errs, RemoveAll(root))...)
}

// remove removes a directory or file. If it is a file written by Elsewhere, remove first removes
// the path recorded in it.
func remove(path string) error {
	if st, err := os.Lstat(path); err == nil && st.Mode().IsRegular() && strings.HasSuffix(path, elsewhere) {
		if to, err := os.ReadFile(path); err == nil && filepath.IsAbs(string(to)) {
			if err := RemoveAll(string(to)); err != nil {
				return err
			}
		}
	}
	return RemoveAll(path)
}

// RemoveAll removes a file or directory with everything in it. It doesn't follow symbolic links,
// and it also removes read-only directories.
func RemoveAll(dir string) error {
	parent, err := os.OpenRoot(filepath.Dir(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		defer parent.Close()
		err = new(remover).remove(parent, ".", filepath.Base(dir), 0)
	}
	if err != nil {
		return internal("remove work directory", err)
	}
	return nil
}

// removeBelow removes an entry at any depth below root, with everything in it, including read-only
// directories.
func removeBelow(root *os.Root, name string) error {
	parent, err := root.OpenRoot(path.Dir(name) + "/.") // with the dot, opening a pipe fails and does not block
	if err != nil {
		return err
	}
	defer parent.Close()

	return new(remover).remove(parent, ".", path.Base(name), 0)
}

// maxRemoveDepth limits how many nested directories are open at once during a removal, because a
// task can nest more directories than the agent can open.
const maxRemoveDepth = 16

// hidden is the prefix of the names to which libfuse renames open files instead of removing them.
// It renames them again on every attempt, so removing one is no progress.
const hidden = ".fuse_hidden"

// unlink removes a file or an empty directory. Tests replace it.
var unlink = removeIn

// errInvalidFunction is ERROR_INVALID_FUNCTION of Windows.
const errInvalidFunction = syscall.Errno(1)

// removeIn removes a file or an empty directory from dir. If Windows lacks the call that os.Root uses, as under wine,
// removeIn uses the path. That is safe there, because tasks run as the agent's own user.
func removeIn(dir *os.Root, name string) error {
	err := dir.Remove(name)
	lacksCall := runtime.GOOS == "windows" && errors.Is(err, errInvalidFunction)
	if lacksCall && filepath.IsAbs(dir.Name()) {
		return os.Remove(filepath.Join(dir.Name(), name))
	}
	return err
}

// remover removes a directory, which is open as top.
type remover struct{ top *os.Root }

// remove removes a file, or a directory with everything in it, from dir. The path at leads from
// r.top to dir.
func (r *remover) remove(dir *os.Root, at, name string, depth int) error {
	err := unlink(dir, name)
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return nil
	}

	sub := openDir(dir, name)
	if sub == nil {
		return err
	}
	defer sub.Close()

	at = path.Join(at, name)
	switch depth {
	case 0:
		r.top = sub
		at = "."
	case maxRemoveDepth:
		return r.top.Rename(filepath.FromSlash(at), rand.Text()) // move it up to r.top, where empty will find it
	}

	left := r.empty(sub, at, depth+1)
	if err := removeIn(dir, name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return cmp.Or(left, err)
	}
	return nil
}

// empty removes everything in dir. A list can miss files when the directory changes, so empty
// lists dir again until it can remove nothing more. The error is about a file that it could not
// remove.
func (r *remover) empty(dir *os.Root, at string, depth int) error {
	for {
		list, err := dir.Open(".")
		if err != nil {
			return err
		}

		removed := false
		var left error
		for err == nil {
			var names []string
			names, err = list.Readdirnames(1024)
			for _, name := range names {
				err := r.remove(dir, at, name, depth)
				removed = removed || err == nil && !strings.HasPrefix(name, hidden)
				left = cmp.Or(left, err)
			}
		}
		list.Close()

		if !removed {
			return left
		}
	}
}

// openDir opens a directory to empty it, and gives its owner all rights to it. It returns nil if
// name is not a directory or cannot be opened. It does not follow a symbolic link, even if one
// replaces the directory meanwhile.
func openDir(parent *os.Root, name string) *os.Root {
	st, err := parent.Lstat(name)
	if err != nil || !st.IsDir() {
		return nil
	}

	if st.Mode()&0o700 != 0o700 {
		parent.Chmod(name, 0o700) // if this fails, so do the next steps
	}

	dir, err := parent.OpenRoot(name)
	if err != nil {
		return nil
	}
	if opened, err := dir.Stat("."); err != nil || !os.SameFile(st, opened) {
		dir.Close()
		return nil
	}
	return dir
}
