package transfer

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/tree"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// Source is the agent from which the files of tasks come.
type Source interface {
	GetBlob(ctx context.Context, hash string) (io.ReadCloser, error)
	GetFileFrom(ctx context.Context, task tasks.ID, hash string, offset int64) (io.ReadCloser, error)
}

// FileWriter writes the files of tasks below a directory. Workers choose the names, so nothing is
// written outside of the directory, also not through a symbolic link.
type FileWriter struct {
	Client Source
	Dir    string
	// Outputs are the patterns of -out. By them, results of failed tasks get names of their own, so that
	// they replace no good ones. Without patterns all results keep their names.
	Outputs []string
	// Always are the patterns of -out-always. nil: those that the result has.
	Always []string
	// Sent says where the inputs come from. nil: as the result says.
	Sent *tasks.Sent
	// Elsewhere: the tasks may belong to another agent of the pool.
	Elsewhere bool
	// Resumer continues a file whose transfer breaks. nil: the break is an error.
	Resumer *Resumer

	names    localNames // of the results so far, relative to Dir
	verifies bool       // see verifiedFile
}

// patternsOf returns the patterns that decide the names of a task's files. outputs are those of -out.
func (w *FileWriter) patternsOf(t *api.TaskStatus, outputs []string) *tasks.Origin {
	patterns := &tasks.Origin{Outputs: outputs, OutputsAlways: w.Always}
	if w.Always == nil && t.Origin != nil {
		patterns.OutputsAlways = t.Origin.OutputsAlways
	}
	return patterns
}

// failedNote tells where the result of a failed task is.
func failedNote(file string) string {
	return "its result, which may be incomplete, is in " + file
}

// WriteResults writes the files of a task with write, and has the agent remove them when all are complete.
// If the agent does not remove them now, it does so when it forgets the task. The notes say which
// files did not come back. They leave out what the notice of the task says, which the caller prints.
func WriteResults(ctx context.Context, c *client.Client, t *api.TaskStatus, write func() ([]string, error)) ([]string, error) {
	stored := slices.ContainsFunc(t.Outputs, func(f api.OutputStatus) bool { return f.Blob != "" })
	notes, err := write()
	if err == nil && stored && len(t.Temp) == 0 { // a later job that takes files of -out-temp needs the others too
		ctx, cancel := context.WithTimeout(ctx, dropTimeout)
		defer cancel()
		c.DropFetched(ctx, t.ID, true)
	}

	notes = slices.DeleteFunc(notes, func(note string) bool { return strings.Contains(t.Notice, note) })
	return NotesBeyondError(t, notes), err
}

// NotesBeyondError returns the notes on the files of a task that its error does not imply, ready to be printed.
func NotesBeyondError(t *api.TaskStatus, notes []string) (said []string) {
	for _, n := range notes {
		if t.State == tasks.StateDone || !errorImplies(t, n) {
			said = append(said, printable.Text(n))
		}
	}
	return said
}

// errorImplies reports whether the error of a failed task contains a note, or is its cause. A missing file
// of -out-always is always mentioned, because the file of an earlier run may be in its place.
func errorImplies(t *api.TaskStatus, note string) bool {
	if strings.Contains(t.Error, note) {
		return true
	}

	namesPattern := func(pattern string) bool { return strings.Contains(note, strconv.Quote(pattern)) }
	if t.Origin != nil && slices.ContainsFunc(t.Origin.OutputsAlways, namesPattern) {
		return false
	}
	return strings.HasSuffix(note, " was not made")
}

// Write writes the files of a task into the directory, or into sub of it. In t.Outputs, a tree is
// replaced by its files. The notes say what the worker left out of the tree, which edited files have
// stayed, which results have another name on this system, and where the results of a failed task are.
func (w *FileWriter) Write(ctx context.Context, sub string, t *api.TaskStatus) (notes []string, err error) {
	notes, err = w.writeGuarded(ctx, sub, t, newEditGuard(t, w.Sent))
	return append(w.names.takeNotes(), notes...), err
}

// writeGuarded is write with the guard of the task.
func (w *FileWriter) writeGuarded(ctx context.Context, sub string, t *api.TaskStatus, guard *editGuard) (notes []string, err error) {
	files := t.Outputs
	if len(files) == 0 {
		return nil, nil
	}

	if err := os.MkdirAll(w.Dir, 0o777); err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(w.Dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()

	var failed []string // results that get the ending of a failed task
	as := func(name string) string { return name }
	if len(w.Outputs) > 0 {
		patterns := w.patternsOf(t, w.Outputs)
		as = func(name string) string {
			arrival := tree.ArrivalName(name, t.State, patterns)
			if arrival != name {
				failed = append(failed, name)
			}
			return arrival
		}
	}

	top := w.names.local(path.Clean(sub), true)
	here := func(name string, isDir bool) string { return w.names.below(sub, as(name), isDir) }

	held := &heldFiles{guard: guard, root: root, sub: top, byName: map[string]string{}}
	defer held.discard()
	unpackedAs := func(name string, isDir bool) string { return cmp.Or(held.byName[name], here(name, isDir)) }

	u := tree.NewUnpacker(root)
	u.Replace = true

	var unfit NoRoomError
	current := "" // the file that is being written
	u.Skip = func(err error) bool { return unfit.add(current, err) }

	modes := map[string]fs.FileMode{} // of the files that travel apart from the tree and get the umask
	packed := slices.IndexFunc(files, func(f api.OutputStatus) bool { return f.Type == api.TypeTree })
	if packed >= 0 {
		t.Outputs = nil
		u.Each = func(e *tree.Entry) {
			e.Mode = e.ModeWith(umask)
			if e.Apart && e.NoPermissions {
				modes[e.Name] = e.Mode
			}

			o := api.OutputStatus{Mode: uint32(e.Mode.Perm()), Type: api.FileType(e.Mode), Size: e.Size}
			o.SetName(e.Name)
			t.Outputs = append(t.Outputs, o)

			current = e.Name
			held.hold(e, here(e.Name, e.Mode.IsDir()))
			e.Name = unpackedAs(e.Name, e.Mode.IsDir())
			if e.Same != "" {
				e.Same = unpackedAs(e.Same, false)
			}
		}

		r, err := w.openContent(ctx, t.ID, &files[packed])
		if err != nil {
			return nil, err
		}
		defer r.Close()
		if err := u.Unpack(ctx, bufio.NewReaderSize(r, 256<<10), path.Clean("./"+top)); err != nil {
			return nil, fmt.Errorf("write %s", printable.Text(err.Error()))
		}
		files = slices.Delete(files, packed, packed+1)
	}

	for i := range files {
		f := &files[i]
		current = f.FullName()
		if mode, ok := modes[current]; ok {
			f.Mode = uint32(mode)
		}

		name := path.Join(top, unpackedAs(path.Clean(current), f.Type == api.TypeDir))
		if err := w.writeFile(ctx, root, u, name, t.ID, f); err != nil {
			return nil, fmt.Errorf("write %s: %w", printable.Text(tasks.Shorten(current, 200)), err)
		}
	}

	kept, err := finishUnpacking(u, held)
	if err != nil {
		return nil, fmt.Errorf("write %s", printable.Text(err.Error()))
	}

	notes = append(u.Notes(), kept...)
	failed = slices.DeleteFunc(failed, func(name string) bool { return slices.Contains(unfit.names, name) })
	if len(failed) > 0 {
		last := here(failed[len(failed)-1], false)
		notes = append(notes, failedNote(filepath.Join(w.Dir, filepath.FromSlash(path.Join(top, last)))))
	}
	if len(unfit.names) > 0 {
		return notes, &unfit
	}
	return notes, nil
}

// finishUnpacking completes the files of a task, and returns the notes of held.
func finishUnpacking(u *tree.Unpacker, held *heldFiles) (notes []string, err error) {
	if err := u.FinishFiles(); err != nil {
		return nil, err
	}
	if notes, err = held.settle(); err != nil {
		return nil, err
	}
	return notes, u.Finish()
}

// openContent returns the content of a file.
func (w *FileWriter) openContent(ctx context.Context, t tasks.ID, f *api.OutputStatus) (io.ReadCloser, error) {
	switch {
	case f.Blob == "":
		return io.NopCloser(bytes.NewReader(f.ContentBase64)), nil
	case w.Resumer != nil:
		return w.Resumer.openFile(ctx, w.Client, t, f.Blob)
	case w.Elsewhere:
		return w.Client.GetFileFrom(ctx, t, f.Blob, 0)
	}
	return w.Client.GetBlob(ctx, f.Blob)
}

// writeFile writes a file to the path name.
func (w *FileWriter) writeFile(ctx context.Context, root *os.Root, u *tree.Unpacker, name string, t tasks.ID, f *api.OutputStatus) error {
	if err := tasks.CheckRemoteName(f.FullName()); err != nil {
		return err
	}

	switch f.Type {
	case api.TypeDir:
		u.Later(tree.Entry{Name: name, Mode: os.ModeDir | os.FileMode(f.Mode&0o777)}) // the mode may forbid to write there
		return root.MkdirAll(filepath.FromSlash(name), 0o777)
	case api.TypeSymlink:
		return writeLink(u, name, f)
	}

	r, err := w.openContent(ctx, t, f)
	if err != nil {
		return err
	}
	defer r.Close()

	if w.verifies {
		r = newVerifiedFile(r, f)
	}

	var at *tree.PathError
	err = u.File(name, os.FileMode(f.Mode&0o777), r, f.Size)
	if errors.As(err, &at) {
		err = at.Err // the caller names the file
	}
	return err
}

// writeLink makes a symbolic link, and rejects one that leads out of the task's files.
func writeLink(u *tree.Unpacker, name string, f *api.OutputStatus) error {
	target := string(f.ContentBase64)
	if path.IsAbs(target) || tasks.CheckName(path.Join(path.Dir(path.Clean(f.FullName())), target)) != nil {
		return fmt.Errorf("it is a symbolic link to %s, outside", printable.Text(tasks.Shorten(target, 200)))
	}
	return u.Symlink(&tree.Entry{Name: name, Target: target})
}
