package delivery

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/opaque"
	"github.com/scagent/scagent/tasks/reuse/digest"
	"github.com/scagent/scagent/tasks/store/fsutil"
	"github.com/scagent/scagent/tasks/store/tree"
)

// receive reads all files of the task into temporary directories.
func (d *delivery) receive(ctx context.Context) error {
	outputs := d.task.Outputs
	if i := slices.IndexFunc(outputs, func(f api.OutputStatus) bool { return f.Type == api.TypeTree }); i >= 0 {
		if err := d.receiveTree(ctx, &outputs[i]); err != nil {
			return err
		}
		outputs = slices.Delete(slices.Clone(outputs), i, i+1)
	}

	if d.plan.isTemp {
		var err error
		if outputs, err = d.receiveSmallTemp(ctx, outputs); err != nil {
			return err
		}
	}

	for i := range outputs {
		if err := d.receiveSingle(ctx, &outputs[i]); err != nil {
			return writeError{fmt.Errorf("%s: %w", tasks.Shorten(outputs[i].FullName(), 200), err)}
		}
	}
	return nil
}

// receiveTree reads a tree, and lists its entries as the outputs of the task.
func (d *delivery) receiveTree(ctx context.Context, packed *api.OutputStatus) error {
	d.task.Outputs = nil
	content, err := d.w.openTree(ctx, d.task.ID, packed)
	if err != nil {
		return err
	}
	defer content.Close()

	for r := tree.NewReaderOfSize(content, packed.Size); ctx.Err() == nil; {
		e, note, err := r.Next()
		switch {
		case err == io.EOF:
			return nil
		case err != nil:
			return writeError{err}
		case note != "":
			d.notes = append(d.notes, note)
			continue
		}

		if err := d.receiveEntry(r, e); err != nil {
			return writeError{&tree.PathError{Name: e.Name, Err: err}}
		}
	}
	return context.Cause(ctx)
}

// receiveEntry reads the current entry of a tree.
func (d *delivery) receiveEntry(r *tree.Reader, e tree.Entry) error {
	if err := tasks.CheckRemotePath(e.Name); err != nil {
		return err
	}
	e.Mode = e.ModeWith(umask)

	d.task.Outputs = append(d.task.Outputs, listedOutput(&e))

	f := d.add(e)
	d.guard.watch(&f.Entry)

	hasContent := e.Mode.IsRegular() && !e.Apart && e.Same == ""
	if !hasContent {
		return nil
	}
	if e.Size <= maxComparedBytes && d.mayBePresent(f, e.Size) {
		return d.receiveUnlessPresent(r, f)
	}
	return d.stageFile(f, func(to *os.File) error { return tree.CopyContent(to, r, &e) })
}

// listedOutput describes an entry of a tree without its content.
func listedOutput(e *tree.Entry) api.OutputStatus {
	listed := api.OutputStatus{Mode: uint32(e.Mode.Perm()), Type: api.FileType(e.Mode), Size: e.Size}
	listed.SetName(e.Name)
	return listed
}

// receiveSingle reads an output that travels by itself. A tree may have announced it.
func (d *delivery) receiveSingle(ctx context.Context, out *api.OutputStatus) error {
	if err := tasks.CheckRemoteName(out.FullName()); err != nil {
		return err
	}

	f := d.byName[path.Clean(out.FullName())]
	if f == nil || !f.Apart {
		f = d.add(entryOf(out))
	}
	if !f.Mode.IsRegular() || !f.isWanted && !d.hasHardLinkTo(f) {
		return nil
	}

	if d.mayBePresent(f, out.Size) && d.keepIfPresent(f, digest.OfContent(&tasks.Content{Inline: out.ContentBase64, Blob: out.Blob})) {
		return nil
	}

	content, err := d.w.openContent(ctx, d.task.ID, out)
	if err != nil && (d.w.AcceptsPresent || d.task.Reused) && hasContent(f.to.path, out) {
		content, err = os.Open(f.to.path)
	}
	if err != nil {
		return err
	}
	defer content.Close()

	if d.plan.isTemp {
		content = newVerifiedFile(content, out)
	}
	return d.stageFile(f, func(to *os.File) error { return tree.CopyExactly(to, content, out.Size) })
}

// hasHardLinkTo reports whether a wanted file is a hard link to a single one. Only the listing of a reused result has such links.
func (d *delivery) hasHardLinkTo(f *arrival) bool {
	return d.task.Reused && slices.ContainsFunc(d.files, func(link *arrival) bool { return link.isWanted && link.Same == f.Name })
}

// hasContent reports whether a regular file here has the bytes of an output.
func hasContent(file string, out *api.OutputStatus) bool {
	if st, err := os.Lstat(file); err != nil || !st.Mode().IsRegular() || st.Size() != out.Size {
		return false
	}

	f, err := os.Open(file)
	if err != nil {
		return false
	}
	defer f.Close()

	_, err = io.Copy(io.Discard, newVerifiedFile(f, out))
	return err == nil
}

func entryOf(out *api.OutputStatus) tree.Entry {
	e := tree.Entry{Name: out.FullName(), Mode: fs.FileMode(out.Mode).Perm(), ModTime: out.ModTime}
	switch out.Type {
	case api.TypeDir:
		e.Mode |= fs.ModeDir
	case api.TypeSymlink:
		e.Mode |= fs.ModeSymlink
		e.Target = string(out.ContentBase64)
	}
	return e
}

// add lists an entry, and finds its destination.
func (d *delivery) add(e tree.Entry) *arrival {
	e.Name = path.Clean(e.Name)
	f := &arrival{Entry: e, isWanted: d.w.wants(e.Name)}
	f.to, f.isPartial = d.destinationOf(e.Name, e.Mode.IsDir())

	if d.task.Kind.HasCallee() && e.Name == opaque.ResultName { // it is a value, and no file for the user
		f.isWanted = d.w.ValueFile != ""
	} else if !d.wasAskedFor(e.Name) {
		d.fail(f, fmt.Errorf("%.200q: the worker %s has sent this file, but no output of the job matches it", e.Name, d.task.Worker))
		return f
	}

	d.files = append(d.files, f)
	d.byName[e.Name] = f
	if e.Mode.IsDir() && e.Mode&0o200 == 0 { // an earlier run may have delivered it so
		d.paths.unlock(f.to)
	}
	return f
}

// wasAskedFor reports whether a pattern of the job selects a name.
func (d *delivery) wasAskedFor(name string) bool {
	asText := string([]rune(name)) // as in the patterns from agents up to release 5, which replace bytes that are not UTF-8
	selects := func(pattern string) bool { return tree.Selects(pattern, name) || tree.Selects(pattern, asText) }
	return len(d.patterns) == 0 || slices.ContainsFunc(d.patterns, selects)
}

// stageFile writes the content of a file to a temporary path. It does so for an unwanted file too, because a wanted one
// may be a hard link to it. It returns only the errors that end the transfer.
func (d *delivery) stageFile(f *arrival, fill func(*os.File) error) error {
	at, err := d.temporaryPath(f)
	if err != nil {
		d.fail(f, err)
		return nil
	}

	err = tree.WithoutTemporary(createFile(at, &f.Entry, fill))
	if err == nil {
		f.staged = at
		return nil
	}

	os.Remove(at) // the next file may fit
	if noRoomCause(err) == 0 {
		return err
	}
	d.fail(f, err)
	return nil
}

func createFile(at string, e *tree.Entry, fill func(*os.File) error) error {
	f, err := os.OpenFile(at, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()

	if err := fill(f); err != nil {
		return err
	}
	if err := f.Chmod(e.Mode.Perm()); err != nil { // exactly, whatever the umask
		return err
	}
	if err := f.Close(); err != nil {
		return err
	}
	return os.Chtimes(at, e.ModTime, e.ModTime)
}

// temporaryPath returns a free path from which a file can be renamed to its destination.
func (d *delivery) temporaryPath(f *arrival) (string, error) {
	dir := f.to.parent()
	if !f.isWanted {
		dir = destination{path: d.paths.top}
	}

	nearest, err := d.paths.find(dir)
	if err != nil {
		return "", err
	}

	if d.stages[nearest.real] == "" {
		stage, err := d.w.stage(nearest.real)
		if err != nil {
			return "", err
		}
		d.stages[nearest.real] = stage
	}
	return filepath.Join(d.stages[nearest.real], tree.TemporaryPrefix+rand.Text()), nil
}

// openContent returns the content of a file.
func (w *ResultWriter) openContent(ctx context.Context, t tasks.ID, f *api.OutputStatus) (io.ReadCloser, error) {
	switch {
	case f.Blob == "":
		return io.NopCloser(bytes.NewReader(f.ContentBase64)), nil
	case w.Resumer != nil:
		return w.Resumer.Download(ctx, func(offset int64) (io.ReadCloser, error) { return w.Client.GetFileFrom(ctx, t, f.Blob, offset) })
	case w.Elsewhere:
		return w.Client.GetFileFrom(ctx, t, f.Blob, 0)
	}
	return w.Client.GetBlob(ctx, f.Blob)
}

// umask is that of this process. Only tests change it.
var umask = fsutil.Umask()
