package workdir

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"path"
	"path/filepath"
	"syscall"

	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// taskDirCopier copies outputs to the work directory from the directory in which the program ran.
type taskDirCopier struct {
	*collector
	from    *os.Root
	work    fs.FileInfo        // the work directory, which may be below from
	later   *filetree.Unpacker // sets times, and the modes of directories
	seen    map[string]bool    // by name
	pattern string
}

// copyFromTaskDir looks in Task.Dir for the patterns that matched nothing in the work directory. It
// copies any matches into the work directory, and adds them to the outputs. It reads with the
// permissions of the task's user, since the agent may be able to read more.
func (c *collector) copyFromTaskDir() error {
	ran := c.dir.ran
	missing := c.out.Missing
	if ran == nil || c.a.Task.Dir == "" || len(missing) == 0 {
		return nil
	}

	if err := process.AsUser(ran.User, func() error { return c.copyFrom(ran.Dir, missing) }); err != nil {
		return cmp.Or(context.Cause(c.ctx), internal("copy outputs from "+ran.Dir, err))
	}

	c.out.Missing = nil
	for _, pattern := range missing {
		if err := c.find(pattern); err != nil {
			return err
		}
	}
	return nil
}

func (c *collector) copyFrom(dir string, patterns []string) error {
	from, err := os.OpenRoot(dir)
	if err != nil {
		return nil // the task removed the directory, so nothing matches
	}
	defer from.Close()

	b := &taskDirCopier{
		collector: c,
		from:      from,
		later:     filetree.NewUnpacker(c.root),
		seen:      map[string]bool{},
	}
	if b.work, err = c.root.Stat("."); err != nil {
		return err
	}

	for _, b.pattern = range patterns {
		glob := filetree.Glob{Stat: b.stat, List: b.list, Found: b.add}
		if err := glob.Match(b.pattern); err != nil {
			return err
		}
	}
	return b.later.Finish()
}

func (b *taskDirCopier) stat(name string) (fs.FileInfo, error) {
	st, err := b.from.Lstat(filepath.FromSlash(name))
	if errors.Is(err, fs.ErrPermission) && !filetree.IsPattern(b.pattern) {
		b.leaveOut(name, unreadable)
	}
	return st, err
}

func (b *taskDirCopier) list(dir string) ([]fs.DirEntry, error) {
	if b.ctx.Err() != nil {
		return nil, context.Cause(b.ctx)
	}

	dir += "/." // with the dot, opening a pipe fails instead of blocking
	if st, err := b.from.Stat(filepath.FromSlash(dir)); err != nil || os.SameFile(st, b.work) {
		return nil, err
	}
	return readDir(b.from, dir)
}

// Reasons why a file is not copied.
const (
	unreadable = "the task's user can't read it"
	irregular  = "it isn't a regular file"
)

// leaveOut notes why a file that matches the pattern is not copied.
func (b *taskDirCopier) leaveOut(name, why string) {
	note := b.lose
	if why == irregular {
		note = b.note
	}
	note("skipped output %q: %s", phrase.Shorten(name, 80), why)

	if b.out.explained == nil {
		b.out.explained = map[string]bool{}
	}
	b.out.explained[b.pattern] = true
}

// leaveOutAfter notes that a file was skipped because reading it failed with err. A file that no
// longer exists gets no note.
func (b *taskDirCopier) leaveOutAfter(name string, err error) {
	at, hasPath := errors.AsType[*fs.PathError](err)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case errors.Is(err, fs.ErrPermission):
		b.leaveOut(name, unreadable)
	case hasPath:
		b.leaveOut(name, at.Err.Error())
	default:
		b.leaveOut(name, err.Error())
	}
}

// add copies a file or link, or a directory with everything in it.
func (b *taskDirCopier) add(name string, mode fs.FileMode) error {
	if b.seen[name] {
		return nil
	}
	b.seen[name] = true

	if err := filetree.MkdirAll(b.root, path.Dir(name)); err != nil {
		return err
	}

	switch mode.Type() {
	case 0:
		return b.addFile(name)
	case fs.ModeDir:
		return b.addDir(name)
	case fs.ModeSymlink:
		return b.addLink(filepath.FromSlash(name))
	}
	b.leaveOut(name, irregular)
	return nil
}

func (b *taskDirCopier) addDir(name string) error {
	st, err := b.from.Lstat(filepath.FromSlash(name))
	if err != nil {
		b.leaveOutAfter(name, err)
		return nil
	}

	entries, err := b.list(name)
	if b.ctx.Err() != nil {
		return context.Cause(b.ctx)
	}
	if err != nil {
		b.leaveOutAfter(name, err)
		return nil
	}

	if err := filetree.MkdirAll(b.root, name); err != nil {
		return err
	}
	b.later.Later(filetree.Entry{Name: name, Mode: st.Mode(), ModTime: st.ModTime()})

	for _, e := range entries {
		if err := b.add(path.Join(name, e.Name()), e.Type()); err != nil {
			return err
		}
	}
	return nil
}

// addLink makes the same symbolic link. Whether it may be an output is checked later.
func (b *taskDirCopier) addLink(name string) error {
	target, err := b.from.Readlink(name)
	if err == nil && filepath.IsAbs(target) {
		target, err = filepath.Rel(filepath.Join(b.from.Name(), filepath.Dir(name)), target)
	}
	if err != nil {
		b.leaveOutAfter(filepath.ToSlash(name), err)
		return nil
	}
	return b.root.Symlink(target, name)
}

func (b *taskDirCopier) addFile(name string) error {
	f, err := b.from.OpenFile(filepath.FromSlash(name), os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe may have replaced it
	if err != nil {
		b.leaveOutAfter(name, err)
		return nil
	}
	defer f.Close()

	st, err := f.Stat()
	if err != nil || !st.Mode().IsRegular() {
		b.leaveOut(name, irregular)
		return nil
	}

	defer context.AfterFunc(b.ctx, func() { f.Close() })()
	size := cmp.Or(st.Size(), math.MaxInt64) // limit a file that may grow; files in /proc report no size
	b.later.Later(filetree.Entry{Name: name, ModTime: st.ModTime()})
	_, err = b.dir.write(b.root, filepath.FromSlash(name), st.Mode().Perm(), io.LimitReader(f, size))
	return err
}
