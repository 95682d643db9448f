package workdir

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/aspect/programs"
	"github.com/scagent/scagent/tasks/exec/errno"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/syntax/filename"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// defaultMode is the mode of a file whose input has none.
const defaultMode = 0o644

// Place puts the task's tree and then its inputs into the directory, each with
// exactly its bytes and mode. The inputs may be in any order. Then it gives the directory
// to Config.User. A laid-out directory gets only the entries that it lacks.
//
// Place makes the directories above a file, with mode 0755. It sets the modes of input
// directories last, so that it can fill read-only ones. It makes symbolic links after the
// files, so that no file is written through a link. A link in Task.Inputs must lead to a path
// inside the directory, which need not exist. Links in the tree or in a project may lead anywhere.
//
// The error is a *process.Error, or the cause of ctx if that has ended.
func (d *Dir) Place(ctx context.Context, a *execution.Attempt) error {
	defer d.layout.filled()

	root, err := d.open()
	if err != nil {
		return err
	}

	u := filetree.NewUnpacker(root)
	u.Outside = true // a task can make such links too
	if d.layout.isKept() {
		u.Only = func(e *filetree.Entry) bool { return d.layout.lacks(e.Name) }
		u.Fill = d.layout.fill
	}
	if c := a.Task.Callee; c != nil {
		u.Only = func(e *filetree.Entry) bool { return IsOwnInput(c, e.Name) == d.ofCall }
	}

	parts, inputs := project.Divide(a.Task)
	var taken coverage
	if a.Task.Project != nil {
		taken = coverage{}
		d.covered = taken
	}

	var returning []string
	u.Each = func(e *filetree.Entry) {
		taken.add(path.Clean(e.Name), e.Mode.IsDir())
		if e.Mode.IsDir() {
			return
		}

		name := path.Clean(e.Name)
		d.noteInput(name)
		if !e.Apart && d.remembers(a.Task, name) {
			returning = append(returning, name)
		}
	}
	if err := d.unpack(ctx, a, u); err != nil {
		return err
	}

	var links []*tasks.Input
	for i := range inputs {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}

		in := &inputs[i]
		if !filename.Allowed(runtime.GOOS, in.Name) {
			return placeError(in.Name, filetree.ErrName)
		}
		if err := tasks.CheckName(in.Name); err != nil {
			return process.BadInput("input: %v", err)
		}

		name := path.Clean(in.Name)
		mode := fs.FileMode(in.Mode)
		taken.add(name, mode.IsDir())
		if !mode.IsDir() {
			d.noteInput(name)
		}

		switch mode.Type() {
		case 0:
			if !in.ModTime.IsZero() && d.layout.lacks(name) {
				u.Later(filetree.Entry{Name: name, ModTime: in.ModTime})
			}
			err = d.putFile(ctx, a, root, in)
		case fs.ModeDir:
			u.Later(filetree.Entry{Name: name, Mode: fs.ModeDir | cmp.Or(mode.Perm(), filetree.ParentMode), ModTime: in.ModTime})
			err = putDir(root, name, in)
		case fs.ModeSymlink:
			links = append(links, in)
		default:
			err = process.BadInput("input %q has mode %s: expected a file, a directory or a symbolic link", phrase.Shorten(in.Name, 80), mode)
		}
		if err != nil {
			return err
		}
	}

	if err := putLinks(root, links); err != nil {
		return err
	}
	if err := d.unpackParts(ctx, a, u, parts, taken); err != nil {
		return err
	}
	if err := u.Finish(); err != nil {
		return treeError(err)
	}

	d.placed = d.rememberInputs(a.Task, returning)
	if d.view != nil {
		return d.completeView(ctx)
	}
	if d.layout.isKept() {
		return d.seal()
	}

	needsOwner := d.user == nil || hasInputs(a.Task) // a reused directory without inputs already belongs to the user
	if to := d.cfg.User; to != nil && needsOwner {
		return d.Give(int(to.UID), int(to.GID))
	}
	return nil
}

func hasInputs(t *tasks.Task) bool { return len(t.Inputs) > 0 || t.Tree != nil }

// unpack unpacks the task's tree.
func (d *Dir) unpack(ctx context.Context, a *execution.Attempt, u *filetree.Unpacker) error {
	defer d.layout.closeSource()

	d.layout.eachPresent(u.Each)
	if a.Task.Tree == nil || !d.layout.lacksTree() {
		return nil
	}

	r, err := openContent(ctx, a, a.Task.Tree, "the input directory")
	if err != nil {
		return err
	}
	defer r.Close()
	label(r, "a directory")

	budget.EnsureFree(ctx, a.Task.Tree.Len()-d.layout.presentBytes())
	err = u.Unpack(ctx, r, ".")
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}

	awaitForks()
	return treeError(err)
}

// treeError returns the error of an attempt whose tree could not be unpacked.
func treeError(err error) error {
	at, hasPath := errors.AsType[*filetree.PathError](err)
	switch {
	case err == nil:
		return nil
	case hasPath:
		return placeError(at.Name, at.Err)
	case errors.Is(err, filetree.ErrBad):
		return process.BadInput("input directory: %v", err)
	}
	return internal("input directory", err)
}

// openContent opens the content of a task. what describes the content in an error text.
func openContent(ctx context.Context, a *execution.Attempt, c *tasks.Content, what string) (io.ReadCloser, error) {
	if c.Blob == "" {
		return io.NopCloser(bytes.NewReader(c.Inline)), nil
	}
	r, err := a.Open(ctx, c)
	if err != nil {
		return nil, cmp.Or(context.Cause(ctx), internal("fetch "+what, err))
	}
	return r, nil
}

// Stdin returns the attempt's standard input: a.Stdin if that is set, and otherwise the content
// that the task specifies. Without either, it returns nil, or an unreadable file if the submitter
// has input that it didn't send. The caller must close the result if it is an io.Closer.
// An error is a *process.Error, or the cause of ctx if that has ended.
func Stdin(ctx context.Context, a *execution.Attempt) (io.Reader, error) {
	c := a.Task.Stdin
	if a.Task.StdinStream != "" {
		c = &tasks.Content{Blob: a.Task.StdinStream, Size: execution.StreamSize}
	}

	if a.Stdin == nil && c == nil && programs.HasUnsentInput(a.Task) {
		unreadable, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0) // as nohup does
		if err != nil {
			return nil, internal("standard input", err)
		}
		return unreadable, nil
	}
	if a.Stdin != nil || c == nil {
		return a.Stdin, nil
	}
	return openContent(ctx, a, c, "standard input")
}

// putDir makes a directory. It may exist as the parent of another input.
func putDir(root *os.Root, name string, in *tasks.Input) error {
	switch {
	case name == tmpName:
		return placeError(name, fs.ErrExist)
	case in.Len() > 0:
		return process.BadInput("input %q is a directory, so it can't have content", phrase.Shorten(name, 80))
	}
	return placeError(name, filetree.MkdirAll(root, name))
}

// putLinks makes symbolic links. Then it checks where they lead, because one may go
// through another.
func putLinks(root *os.Root, links []*tasks.Input) error {
	for _, in := range links {
		name := path.Clean(in.Name)
		target := string(in.Inline)
		if !leadsInside(name, target) {
			return process.BadInput("input %q is a symbolic link to %.80q, which is outside the work directory", phrase.Shorten(name, 80), target)
		}

		err := filetree.MkdirAll(root, path.Dir(name))
		if err == nil {
			err = root.Symlink(filepath.FromSlash(target), filepath.FromSlash(name))
		}
		if err != nil {
			return placeError(name, err)
		}
	}

	for _, in := range links {
		if _, err := root.Stat(filepath.FromSlash(path.Clean(in.Name))); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return process.BadInput("input %q is a symbolic link that is broken or points outside the work directory", phrase.Shorten(in.Name, 80))
		}
	}
	return nil
}

// leadsInside reports whether target, the text of the symbolic link name, leads to a path
// below the directory that name is relative to. It does not look at files.
func leadsInside(name, target string) bool {
	return target != "" && !path.IsAbs(target) && tasks.CheckName(path.Join(path.Dir(name), target)) == nil
}

// putFile makes a file. The name must be free.
func (d *Dir) putFile(ctx context.Context, a *execution.Attempt, root *os.Root, in *tasks.Input) error {
	name := path.Clean(in.Name)
	what := fmt.Sprintf("input %q", name)
	from, err := openContent(ctx, a, &in.Content, what)
	if err != nil {
		return err
	}
	defer from.Close()
	label(from, name)
	if !d.layout.lacks(name) { // it is still opened, so that the cache keeps it for other slots
		return nil
	}

	if err := filetree.MkdirAll(root, path.Dir(name)); err != nil {
		return placeError(name, err)
	}

	if d.linkValue(root, name, from) {
		return nil
	}
	if in.Blob != "" {
		budget.EnsureFree(ctx, filetree.CopyBytes(from, in.Size))
	}

	mode := cmp.Or(fs.FileMode(in.Mode), defaultMode).Perm()
	n, err := d.write(root, filepath.FromSlash(name), mode, from)
	if err != nil {
		return placeError(name, err)
	}
	if n != in.Len() {
		return internal(what, fmt.Errorf("got %d bytes, expected %d", n, in.Len()))
	}

	if mode&0o111 != 0 {
		awaitForks()
	}
	return nil
}

// linkValue hard-links one of a function call's arguments from the cache instead of copying it, and
// reports whether it did. That is safe because the process only reads such files.
func (d *Dir) linkValue(root *os.Root, name string, from io.Reader) bool {
	cached, isCached := from.(interface{ LinkTo(path string) bool }) // not offered if the process runs as another user
	isValue := d.ofCall && strings.HasPrefix(name, opaque.ArgumentPrefix) && path.Base(name) == name
	return isCached && isValue && cached.LinkTo(filepath.Join(root.Name(), name))
}

// label sets the name under which an opened content appears in the list of the worker's caches. It
// does nothing if the content isn't cached.
func label(content io.Reader, name string) {
	if cached, ok := content.(interface{ SetLabel(string) }); ok {
		cached.SetLabel(phrase.Shorten(name, 80))
	}
}

// awaitForks waits until new files can be executed. The kernel executes no file that is open
// for writing. A process that another goroutine is starting inherits the open files of the
// agent, and closes them when it executes its own program. awaitForks waits for such processes.
func awaitForks() {
	syscall.ForkLock.RLock()
	//lint:ignore SA2001 to acquire it is enough
	syscall.ForkLock.RUnlock()
}

// mover is content that can be moved into place instead of being copied. MoveTo reports whether it
// moved the content, and leaves nothing at path if it didn't. Surrender is the last resort when the
// disk has no space for a copy: it moves the content even though the cache then loses it.
type mover interface {
	MoveTo(path string) (bool, error)
	Surrender(path string) (bool, error)
}

// arrivingPrefix begins the temporary name of a moved file, until it is hard-linked to its real name
// through an os.Root. MoveTo takes a plain path, so with the real name it could follow a repository's
// symbolic link out of the directory.
const arrivingPrefix = ".scagent-arriving-"

// write makes a file and returns its size.
func (d *Dir) write(root *os.Root, name string, mode fs.FileMode, from io.Reader) (int64, error) {
	// MoveTo takes a plain path, so avoid it if the directory belongs to another user. That user
	// could have replaced part of the path with a link to a place where they may not write.
	m, ok := from.(mover)
	if !ok || d.user != nil || d.ofCall {
		return copyInput(root, name, mode, from)
	}

	arriving := arrivingPrefix + rand.Text()
	to := filepath.Join(d.path, arriving)
	moved, err := m.MoveTo(to)
	if err != nil {
		return 0, err
	}
	if moved {
		return settle(root, arriving, name, mode)
	}

	n, err := copyInput(root, name, mode, from)
	if !errno.DiskFull(err) {
		return n, err
	}

	root.Remove(name) // if the partial copy stays, settle fails
	if moved, _ := m.Surrender(to); !moved {
		return 0, err
	}
	return settle(root, arriving, name, mode)
}

// copyInput makes a file with the data of from, and returns its size.
func copyInput(root *os.Root, name string, mode fs.FileMode, from io.Reader) (int64, error) {
	f, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return 0, err
	}

	n, err := filetree.CopySparse(f, from)
	if err == nil {
		err = f.Chmod(mode) // exactly, whatever the umask
	}

	closeErr := f.Close()
	return n, cmp.Or(err, closeErr)
}

// settle gives the file at arriving its own name and mode, and returns its size.
func settle(root *os.Root, arriving, name string, mode fs.FileMode) (int64, error) {
	st, err := root.Lstat(arriving)
	if err == nil {
		err = root.Chmod(arriving, mode)
	}
	if err == nil {
		err = root.Link(arriving, name)
	}

	removeErr := root.Remove(arriving)
	if err = cmp.Or(err, removeErr); err != nil {
		return 0, err
	}
	return st.Size(), nil
}

// notOnThisSystem returns the error for an input name that this operating system can't store, but
// that a worker with another system might accept.
func notOnThisSystem(name, why string) error {
	text := fmt.Sprintf("input %q: this worker (%s) %s; hint: rename it with -in FILE:NAME", phrase.Shorten(name, 80), runtime.GOOS, why)
	return &process.Error{Code: tasks.BadInput, Fault: tasks.FaultStart, Text: text}
}

// placeError explains an error about an input.
func placeError(name string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, fs.ErrExist), errors.Is(err, syscall.EISDIR):
		if name == tmpName {
			return process.BadInput("input %q: that name is reserved for TMPDIR; hint: rename it with -in FILE:NAME", name)
		}
		if filename.IgnoresCase(runtime.GOOS) {
			return notOnThisSystem(name, "ignores case in names, and another input has the same name")
		}
		return process.BadInput("input %q conflicts with another input that has the same name or is inside it", name)
	case errors.Is(err, syscall.ENOTDIR):
		return process.BadInput("input %q: one of its parent directories has the same name as an input file", name)
	case errors.Is(err, filetree.ErrName):
		return notOnThisSystem(name, "doesn't allow that name")
	case errors.Is(err, syscall.EILSEQ), errors.Is(err, syscall.EINVAL):
		return process.BadInput("input %q: this worker (%s) can't store a file with that name", phrase.Shorten(name, 80), runtime.GOOS)
	case errors.Is(err, syscall.ENAMETOOLONG):
		return process.BadInput("input %q: the name is too long for this worker", phrase.Shorten(name, 80))
	}
	return internal(fmt.Sprintf("input %q", phrase.Shorten(name, 80)), err)
}
