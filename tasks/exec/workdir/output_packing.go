package workdir

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// apartBytes is the size from which a file is returned as a separate output instead of inside the
// packed tree. It can then be moved instead of copied.
const apartBytes = project.MinLooseBytes

// pack packs the files found into one tree, with notes on those that were left out. It is
// for tasks with PackOutputs.
func (c *collector) pack() error {
	name := c.stage + ".tree"
	f, err := c.parent.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return internal("collect outputs", err)
	}
	defer c.parent.Remove(name) // unless it was moved
	defer f.Close()

	b := bufio.NewWriterSize(budget.Writer(c.ctx, f), 256<<10)
	p := &treePacker{collector: c, w: filetree.NewWriter(b), linked: filetree.Links{}}
	for _, f := range c.formers {
		p.w.Former(f) // b.Flush reports any error
	}
	for i := range c.items {
		if c.ctx.Err() != nil {
			return context.Cause(c.ctx)
		}
		if err := p.add(&c.items[i], i); err != nil {
			return internal(fmt.Sprintf("output %q", phrase.Shorten(c.items[i].name, 80)), err)
		}
	}

	c.packNotes(p.w)

	out := tasks.OutputFile{Name: ".", Mode: tasks.TreeMode}
	if err = errors.Join(p.w.Close(), b.Flush(), f.Close()); err == nil {
		out.Content, err = c.keepTree(name)
	}
	if err != nil {
		return internal("collect outputs", err)
	}

	c.out.Files = append(c.out.Files, out)
	return nil
}

func (c *collector) keepTree(staged string) (tasks.Content, error) {
	if c.dir.keeping != nil {
		return c.keepTreeOfChanges(staged)
	}
	return c.a.Keep(c.pathOf(staged))
}

// packNotes adds the notes about missing and skipped outputs to the tree. It ignores write errors,
// because flushing w's buffer reports them.
func (c *collector) packNotes(w *filetree.Writer) {
	for _, pattern := range c.out.unexplained() {
		w.NoteOn(&filetree.Entry{Name: pattern, Change: filetree.Missing}, missingText(pattern))
	}
	for _, n := range c.out.Notes {
		w.Note(n)
	}
	if c.out.Incomplete && c.a.Task.Project != nil && (c.dir.keeping != nil || c.a.Task.Always) {
		w.NotePartial()
	}
	if c.out.unnoted > 0 {
		w.Note(fmt.Sprintf("skipped %d more %s", c.out.unnoted, phrase.Plural(c.out.unnoted, "output", "outputs")))
	}
}

// treePacker packs the files that a collector has found.
type treePacker struct {
	*collector
	w      *filetree.Writer
	linked filetree.Links
}

// add adds item i to the tree.
func (p *treePacker) add(it *item, i int) error {
	e := &filetree.Entry{Name: it.name, Mode: it.mode, Target: it.target, ModTime: p.times.of(it.time)}
	if !it.mode.IsDir() {
		e.Change, e.Input = p.dir.changeOf(it.name)
	}
	if p.a.Task.Project != nil && e.Change == filetree.Made { // in a project, only the tree's Formers say what was uploaded
		e.Change = filetree.Changed
	}

	if it.mode.IsRegular() {
		return p.addFile(e, i)
	}
	if it.mode.Type() == fs.ModeSymlink {
		st, err := p.root.Lstat(filepath.FromSlash(it.name))
		if err != nil {
			return err
		}
		e.ModTime = p.times.of(st.ModTime())
	}
	return p.w.Add(e)
}

// staysApart reports whether a file is returned as a separate output instead of inside the tree.
// Large files are, unless they have holes or unusual names, which only a tree can describe. Nor can
// a file be moved if it has a hard link that outlasts the task.
func (c *collector) staysApart(name string, st fs.FileInfo) bool {
	if st.Size() < apartBytes {
		return false
	}
	return !filetree.HasHoles(st) && tasks.CheckName(name) == nil && (!filetree.Linked(st) || c.changedLinks.HasAll(st))
}

func (p *treePacker) addFile(e *filetree.Entry, i int) error {
	f, before, err := p.openFile(filepath.FromSlash(e.Name))
	if err != nil {
		return err
	}
	defer f.Close()

	st, err := f.Stat()
	switch {
	case err != nil:
		return err
	case !st.Mode().IsRegular():
		return errChanged
	case !taskfs.OwnedBy(st, p.dir.user):
		p.lose("skipped output %q: it belongs to another user", phrase.Shorten(e.Name, 80))
		return nil
	}

	e.Mode = st.Mode().Perm()
	e.ModTime = p.times.of(st.ModTime())
	e.Size = st.Size()
	if before != nil {
		e.Mode = before.Mode().Perm()
	}

	e.Same = p.linked.First(st, e.Name)
	if e.Same != "" {
		return p.w.Add(e)
	}

	if p.omitsContent(i, st) {
		e.Apart = true
		return p.w.Add(e)
	}

	if p.staysApart(e.Name, st) && p.dir.keeping == nil {
		out := tasks.OutputFile{Name: e.Name}
		if err := p.keepFile(&out, i, p.a.Keep); err != nil {
			return err
		}
		out.Mode = uint32(filetree.ModeToSend(e.Mode))
		p.out.Files = append(p.out.Files, out)
		e.Apart = true
		return p.w.Add(e)
	}

	changed, err := p.w.File(e, f)
	if changed {
		p.lose("output %q shrank while it was being collected, so it is padded with zeros", phrase.Shorten(e.Name, 80))
	}
	return err
}

// openFile opens a file. If the task has removed the right to read it, openFile restores that
// right. before is then the state of the file before the change, and nil otherwise.
func (p *treePacker) openFile(name string) (f *os.File, before fs.FileInfo, err error) {
	const flags = os.O_RDONLY | syscall.O_NONBLOCK // a pipe may have replaced the file
	f, err = p.root.OpenFile(name, flags, 0)
	if !errors.Is(err, fs.ErrPermission) {
		return f, nil, err
	}

	if before, err = p.root.Lstat(name); err != nil {
		return nil, before, err
	}
	if err := p.root.Chmod(name, before.Mode().Perm()|0o400); err != nil {
		return nil, before, err
	}
	f, err = p.root.OpenFile(name, flags, 0)
	return f, before, err
}
