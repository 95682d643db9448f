package workdir

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// item is a file, directory or link that is an output.
type item struct {
	name   string
	mode   fs.FileMode // type and permissions; a file's permissions are read again later
	target string      // of a symbolic link
	time   time.Time   // a directory's modification time, from before files are moved out of it
}

// find adds the files that match a pattern, or notes that it is missing.
func (c *collector) find(pattern string) error {
	if err := tasks.CheckPath(pattern); err != nil {
		return process.BadInput("output: %v", err)
	}

	before := c.matches
	takenBefore := c.taken
	glob := filetree.Glob{Stat: c.statCandidate, List: c.listCandidates, Found: c.add}
	err := glob.Match(pattern)
	switch {
	case c.ctx.Err() != nil:
		return context.Cause(c.ctx)
	case errors.Is(err, path.ErrBadPattern):
		return process.BadInput("output %q: %v", pattern, err)
	case err == nil && c.matches == before:
		c.out.Missing = append(c.out.Missing, pattern)
	case err == nil && c.taken == takenBefore:
		c.out.Incomplete = true
	}
	return err
}

// statCandidate returns the FileInfo of a name that may match a pattern. It makes the parent
// directory readable if necessary, and notes a name that still can't be read.
func (c *collector) statCandidate(name string) (fs.FileInfo, error) {
	st, err := c.stat(name)
	if errors.Is(err, fs.ErrPermission) {
		c.open(path.Dir(name))
		st, err = c.stat(name)
	}

	if errors.Is(err, fs.ErrPermission) {
		c.loseUnreadable(name)
	}
	return st, err
}

// listCandidates lists a directory that may contain matches, and adds a note if it can't be read.
func (c *collector) listCandidates(dir string) ([]fs.DirEntry, error) {
	entries, err := c.list(dir)
	if err != nil && c.ctx.Err() == nil {
		c.loseUnreadable(dir)
	}
	return entries, err
}

func (c *collector) loseUnreadable(name string) {
	c.lose("can't read output %q", phrase.Shorten(name, 80))
}

func (c *collector) stat(name string) (fs.FileInfo, error) {
	return c.root.Lstat(filepath.FromSlash(name))
}

// list returns the entries of a directory.
func (c *collector) list(dir string) ([]fs.DirEntry, error) {
	if c.ctx.Err() != nil {
		return nil, context.Cause(c.ctx)
	}
	c.open(dir)
	return readDir(c.root, dir)
}

// open makes a directory readable for its owner if the task has removed that right.
func (c *collector) open(dir string) {
	name := filepath.FromSlash(dir)
	if st, err := c.root.Lstat(name); err == nil && st.IsDir() && st.Mode()&0o500 != 0o500 {
		c.opened[dir] = st.Mode()
		c.root.Chmod(name, st.Mode().Perm()|0o700) // if this fails, so does reading the directory
	}
}

// add adds a file or link, or a directory with everything in it.
func (c *collector) add(name string, mode fs.FileMode) error {
	if c.staysOnWorker(name) {
		return nil
	}
	if c.dir.baseline != nil && project.RepositoryOf(name) == name {
		return c.addRepository(name, mode)
	}
	if !mode.IsDir() {
		return c.addItem(item{name: name, mode: mode})
	}

	var entries []fs.DirEntry
	st, err := c.stat(name)
	if err == nil {
		if err := c.addItem(item{name: name, mode: st.Mode(), time: st.ModTime()}); err != nil {
			return err
		}
		if strings.Count(name, "/") >= tasks.MaxNameParts { // addItem has noted it, and would reject all that is below
			return nil
		}
		entries, err = c.list(name)
	}
	if c.ctx.Err() != nil {
		return context.Cause(c.ctx)
	}
	if err != nil {
		c.loseUnreadable(name)
		return nil
	}

	for _, e := range entries {
		if err := c.add(path.Join(name, e.Name()), e.Type()); err != nil {
			return err
		}
	}
	return nil
}

// addItem adds an item to the outputs, or notes why it is left out.
func (c *collector) addItem(it item) error {
	switch it.mode.Type() {
	case 0:
	case fs.ModeDir:
		if was, ok := c.opened[it.name]; ok {
			it.mode = was
		}
	case fs.ModeSymlink:
		it.mode |= fs.ModePerm
		it.target = c.target(it.name)
	default:
		c.note("skipped output %q: it isn't a regular file", phrase.Shorten(it.name, 80))
		return nil
	}

	if err := c.check(it.name); err != nil {
		c.lose("skipped an output: %v", err)
		return nil
	}
	if it.mode.Type() == fs.ModeSymlink && it.target == "" {
		c.note("skipped output %q: it is a symbolic link that is broken or points outside the work directory", phrase.Shorten(it.name, 80))
		return nil
	}

	c.matches++
	c.taken++
	if c.found[it.name] {
		return nil
	}

	c.found[it.name] = true
	it.mode &= fs.ModeType | fs.ModePerm
	c.items = append(c.items, it)
	if !it.mode.IsDir() {
		c.files++
	}

	dirs := len(c.items) - c.files
	if max(c.files, dirs) > c.maxFiles {
		return process.BadInput("too many outputs: the limit is %d files or directories; hint: pack them into an archive", MaxOutputs)
	}
	return nil
}

// target returns the target of a symbolic link, relative to the directory of the link;
// empty if it leads out of the work directory.
func (c *collector) target(name string) string {
	target, err := c.root.Readlink(filepath.FromSlash(name))
	if err != nil {
		return ""
	}

	if c.dir.baseline != nil {
		return c.targetInProject(name, target)
	}

	dir := path.Dir(name)
	if filepath.IsAbs(target) {
		if target, err = filepath.Rel(filepath.Join(c.dir.Shown(), filepath.FromSlash(dir)), target); err != nil {
			return ""
		}
	}
	target = filepath.ToSlash(target)

	if !c.inside(name, target) {
		return ""
	}

	// The target may be below another link, which leads outside. Then Stat returns an error.
	if _, err := c.root.Stat(filepath.FromSlash(dir + "/" + target)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	return target
}
