package workdir

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"syscall"
	"time"

	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// underlay copies prepared files into a directory, with their modes, times and hard links. It skips
// files whose names already exist in the destination, and follows no symbolic link on either side.
type underlay struct {
	ctx  context.Context
	to   *os.Root
	user *process.User // the owner of the prepared files, or nil for the agent's user

	// These two are set when underlay extracts a task's outputs, for example from its overlay.
	patterns []string                // only the files that match are copied
	move     func(name string) error // tried first; the file is copied if this fails

	omitted string                 // a file that no pattern selects
	emptied string                 // a directory whose entries are not copied
	skips   func(name string) bool // reports whether a file is left out; may be nil

	matched, above map[string]bool // the names that match, and the directories above them
	links          filetree.Links
}

// copyFrom copies the files of a directory.
func (c *underlay) copyFrom(dir string) error {
	from, err := openBelow(dir)
	if from == nil {
		return err
	}
	defer from.Close()
	return c.copyRoot(from)
}

func (c *underlay) copyRoot(from *os.Root) error {
	defer awaitForks()

	c.links = filetree.Links{}
	if c.move != nil {
		c.match(from)
	}
	return c.copyEntries(from, c.to, ".", c.move == nil)
}

// openBelow opens a directory of prepared files. It returns nil if the setup or the task has removed or replaced it.
func openBelow(dir string) (*os.Root, error) {
	st, err := os.Lstat(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil || !st.IsDir():
		return nil, err
	}
	return os.OpenRoot(dir)
}

// match finds the prepared files that match the patterns.
func (c *underlay) match(from *os.Root) {

	glob := filetree.Glob{
		Stat: func(name string) (fs.FileInfo, error) { return from.Lstat(filepath.FromSlash(name)) },
		List: func(dir string) ([]fs.DirEntry, error) { return readDir(from, dir) },
		Found: func(name string, _ fs.FileMode) error {
			if name == c.omitted {
				return nil
			}

			c.addMatch(name)
			return c.ctx.Err()
		},
	}
	for _, pattern := range c.patterns {
		glob.Match(pattern) // the collector reports any error
	}
}

// addMatch selects an entry with all below it.
func (c *underlay) addMatch(name string) {
	if c.matched == nil {
		c.matched = map[string]bool{}
	}

	c.matched[name] = true
	c.addDir(path.Dir(name))
}

// addDir selects a directory without its entries.
func (c *underlay) addDir(dir string) {
	if c.above == nil {
		c.above = map[string]bool{}
	}

	for ; dir != "." && !c.above[dir]; dir = path.Dir(dir) {
		c.above[dir] = true
	}
}

// copyEntries copies the entries of the directory called dir. Without all, it copies only the matches.
func (c *underlay) copyEntries(from, to *os.Root, dir string, all bool) error {
	entries, err := readDir(from, ".")
	if err != nil {
		return err
	}

	for _, e := range entries {
		if c.ctx.Err() != nil {
			return context.Cause(c.ctx)
		}

		name := path.Join(dir, e.Name())
		whole := all || c.matched[name]
		switch {
		case c.skips != nil && c.skips(name), dir == c.emptied:
		case e.IsDir() && (whole || c.above[name]):
			err = c.copyDir(from, to, name, whole)
		case whole && e.Type() == fs.ModeSymlink:
			err = c.copyLink(from, to, e.Name())
		case whole:
			err = c.copyFile(from, to, name, e.Type())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// copyDir copies a directory, or merges it into an existing one, which keeps its own mode and time.
func (c *underlay) copyDir(from, to *os.Root, name string, all bool) error {
	base := path.Base(name)
	st, err := to.Lstat(base)
	if errors.Is(err, fs.ErrNotExist) {
		st, err = c.makeDir(from, to, base)
	}
	if err != nil || !st.IsDir() {
		return err
	}

	source, err := from.OpenRoot(base)
	if errors.Is(err, fs.ErrPermission) && c.move != nil { // the task has removed the right to read it
		from.Chmod(base, 0o700) // if this fails, so does the next step
		source, err = from.OpenRoot(base)
	}
	if err != nil {
		return err
	}
	defer source.Close()

	target := taskfs.OpenDir(to, base)
	if target == nil {
		return &fs.PathError{Op: "open", Path: name, Err: errChanged}
	}
	defer target.Close()

	if err := c.copyEntries(source, target, name, all); err != nil {
		return err
	}

	if err := target.Chtimes(".", time.Time{}, st.ModTime()); err != nil {
		return err
	}
	return target.Chmod(".", st.Mode().Perm())
}

// makeDir makes a directory, and returns the state of the prepared one.
func (c *underlay) makeDir(from, to *os.Root, name string) (fs.FileInfo, error) {
	if err := to.Mkdir(name, 0o700); err != nil {
		return nil, err
	}
	return from.Lstat(name)
}

func (c *underlay) copyLink(from, to *os.Root, name string) error {
	target, err := from.Readlink(name)
	if err != nil {
		return err
	}

	if err := to.Symlink(target, name); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

func (c *underlay) copyFile(from, to *os.Root, name string, kind fs.FileMode) error {
	if c.move != nil {
		if err := c.move(name); err == nil {
			return nil
		}
	}

	base := path.Base(name)
	if _, err := to.Lstat(base); err == nil || !kind.IsRegular() {
		return nil
	}

	source, err := from.OpenFile(base, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe may have replaced the file
	if err != nil {
		return err
	}
	defer source.Close()

	st, err := source.Stat()
	if err != nil || !c.mayCopy(st) {
		return err
	}

	if first := c.links.First(st, name); first != "" {
		// Fall back to copying if a directory's mode forbids the link, or the file system has no
		// hard links.
		if err := c.to.Link(filepath.FromSlash(first), filepath.FromSlash(name)); err == nil {
			return nil
		}
	}

	if err := c.write(to, base, source, st.Mode().Perm()); err != nil {
		return err
	}
	return to.Chtimes(base, time.Time{}, st.ModTime())
}

// mayCopy reports whether st is a regular file of the task's user. A setup can make a hard link
// to a file that only the agent may read.
func (c *underlay) mayCopy(st fs.FileInfo) bool {
	if c.user == nil {
		return st.Mode().IsRegular()
	}

	uid := int(c.user.UID)
	return st.Mode().IsRegular() && taskfs.OwnedBy(st, &uid)
}

func (c *underlay) write(to *os.Root, name string, source *os.File, mode fs.FileMode) error {
	f, err := to.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}

	_, err = io.Copy(f, source) // the kernel shares the blocks where the file system can
	if err == nil && c.user != nil {
		err = f.Chown(int(c.user.UID), int(c.user.GID))
	}
	if err == nil {
		err = f.Chmod(mode)
	}

	closeErr := f.Close()
	return cmp.Or(err, closeErr)
}
