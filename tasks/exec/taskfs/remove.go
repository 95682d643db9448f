package taskfs

import (
	"cmp"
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

// RemoveAll removes a file or directory with everything in it. It doesn't follow symbolic links,
// and it also removes read-only directories.
func RemoveAll(dir string) error {
	parent, err := os.OpenRoot(filepath.Dir(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		defer parent.Close()
		err = RemoveIn(parent, filepath.Base(dir))
	}
	if err != nil {
		return Failure("remove work directory", err)
	}
	return nil
}

// RemoveBelow removes an entry at any depth below root, with everything in it, including read-only
// directories.
func RemoveBelow(root *os.Root, name string) error {
	parent, err := root.OpenRoot(path.Dir(name) + "/.") // with the dot, opening a pipe fails and does not block
	if err != nil {
		return err
	}
	defer parent.Close()

	return RemoveIn(parent, path.Base(name))
}

// RemoveIn is like RemoveBelow, for an entry that is directly in dir.
func RemoveIn(dir *os.Root, name string) error { return new(remover).remove(dir, ".", name, 0) }

// maxRemoveDepth limits how many nested directories are open at once during a removal, because a
// task can nest more directories than the agent can open.
const maxRemoveDepth = 16

// hidden is the prefix of the names to which libfuse renames open files instead of removing them.
// It renames them again on every attempt, so removing one is no progress.
const hidden = ".fuse_hidden"

// unlink removes a file or an empty directory. Tests replace it.
var unlink = removeOne

// errInvalidFunction is ERROR_INVALID_FUNCTION of Windows.
const errInvalidFunction = syscall.Errno(1)

// removeOne removes a file or an empty directory from dir. If Windows lacks the call that os.Root uses, as under wine,
// removeOne uses the path. That is safe there, because tasks run as the agent's own user.
func removeOne(dir *os.Root, name string) error {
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

	sub := OpenDir(dir, name)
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
	if err := removeOne(dir, name); err != nil && !errors.Is(err, fs.ErrNotExist) {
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

// OpenDir opens a directory to empty it, and gives its owner all rights to it. It returns nil if
// name is not a directory or cannot be opened. It does not follow a symbolic link, even if one
// replaces the directory meanwhile.
func OpenDir(parent *os.Root, name string) *os.Root {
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
