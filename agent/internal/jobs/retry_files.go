package jobs

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"io/fs"
	"path"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// replacedInputs is a set of input files that a retry adds, replaces or removes.
type replacedInputs struct {
	ctx   context.Context
	b     Backend
	files tasks.Task // only its Inputs and its Tree are set

	// isDir maps the name of each new input to whether it is a directory. Removed inputs are
	// included as files.
	isDir map[string]bool
	// merged caches the result of mergedTree, keyed by the old tree's hash or inline bytes. Most
	// tasks share the same tree.
	merged map[string]*tasks.Content

	divided map[string]dividedInputs // cached results of divide, for applyWithSetup
	removal *replacedInputs          // removes the same files but adds none; cached by applyToSetup
}

// newReplacedInputs checks and stores the replacement files of a retry. It returns nil if files is
// nil.
func newReplacedInputs(ctx context.Context, b Backend, files *api.RetryFiles) (*replacedInputs, error) {
	if files == nil {
		return nil, nil
	}

	t, err := api.ParseRetryFiles(*files)
	if err != nil {
		return nil, err
	}
	if err := (&converter{ctx: ctx, b: b}).settle(&t); err != nil {
		return nil, err
	}

	r := &replacedInputs{ctx: ctx, b: b, files: t, isDir: map[string]bool{}, merged: map[string]*tasks.Content{}}
	r.divided = map[string]dividedInputs{}
	for _, name := range files.Remove {
		r.isDir[name] = false
	}
	for _, in := range t.Inputs {
		r.isDir[in.Name] = fs.FileMode(in.Mode).IsDir()
	}
	err = eachTreeEntry(b, t.Tree, func(e *filetree.Entry, _ *filetree.Reader) error {
		r.isDir[e.Name] = e.Mode.IsDir()
		return nil
	})
	return r, err
}

// keeps reports whether the old input called name survives the retry. Replacing a directory doesn't
// remove an old file that the new directory lacks, because that file may have come from another
// -in.
func (r *replacedInputs) keeps(name string) bool {
	if _, replaced := r.isDir[name]; replaced {
		return false
	}

	for dir := path.Dir(name); dir != "." && dir != "/"; dir = path.Dir(dir) {
		if isDir, replaced := r.isDir[dir]; replaced && !isDir {
			return false
		}
	}
	return true
}

// apply gives a task the new inputs. r may be nil.
func (r *replacedInputs) apply(t *tasks.Task) error {
	if r == nil {
		return nil
	}
	if t.Kind == tasks.Function || t.Kind == tasks.JS {
		return api.BadRequest("a %s task can't take files, because it has no work directory", t.Kind)
	}

	t.Inputs = slices.DeleteFunc(slices.Clone(t.Inputs), func(in tasks.Input) bool { return !r.keeps(in.Name) })
	for _, in := range r.files.Inputs {
		if t.Kind == tasks.File && in.Name == t.Name { // the file that the task runs
			t.Content = &in.Content
		} else {
			t.Inputs = append(t.Inputs, in)
		}
	}

	if t.Tree == nil {
		t.Tree = r.files.Tree
		return nil
	}
	merged, err := r.mergedTree(t.Tree)
	t.Tree = merged
	return err
}

// mergedTree returns a tree with the new entries, and with those of an old tree that stay.
func (r *replacedInputs) mergedTree(old *tasks.Content) (*tasks.Content, error) {
	key := old.Blob + string(old.Inline)
	if merged := r.merged[key]; merged != nil {
		return &tasks.Content{Blob: merged.Blob, Size: merged.Size}, nil
	}

	// Write the new entries first, because they include the parent directories of old files that
	// are kept.
	merged, err := r.storeTree(func(w *filetree.Writer) error {
		if err := r.copyTree(w, r.files.Tree, func(string) bool { return true }); err != nil {
			return err
		}
		return r.copyTree(w, old, r.keeps)
	})
	if err != nil {
		return nil, err
	}

	r.merged[key] = merged
	return r.mergedTree(old)
}

// storeTree stores a tree as a blob. add writes its entries.
func (r *replacedInputs) storeTree(add func(*filetree.Writer) error) (*tasks.Content, error) {
	from, to := io.Pipe()
	written := make(chan struct{})
	go func() {
		defer close(written)
		to.CloseWithError(writeTree(to, add))
	}()

	hash, size, err := r.b.PutBlob(r.ctx, from)
	from.Close()
	<-written
	return &tasks.Content{Blob: hash, Size: size}, err
}

// writeTree writes a tree to the writer to, calling add to supply its entries.
func writeTree(to io.Writer, add func(*filetree.Writer) error) error {
	buffered := bufio.NewWriter(to)
	w := filetree.NewWriter(buffered)

	if err := add(w); err != nil {
		return err
	}
	if err := w.Close(); err != nil {
		return err
	}
	return buffered.Flush()
}

// copyTree adds to w the entries of the tree c for which keep returns true. c may be nil.
func (r *replacedInputs) copyTree(w *filetree.Writer, c *tasks.Content, keep func(name string) bool) error {
	if c == nil {
		return nil
	}

	f, err := openContent(r.b, c)
	if err != nil {
		return err
	}
	defer f.Close()

	if err := filetree.CopyEntries(w, filetree.NewReader(f), keep); err != nil {
		return api.BadTask("%v", err)
	}
	return nil
}

// openContent opens content that is inside a task or in the store of the backend.
func openContent(b Backend, c *tasks.Content) (io.ReadCloser, error) {
	if c.Blob == "" {
		return io.NopCloser(bytes.NewReader(c.Inline)), nil
	}

	f, _, err := b.OpenBlob(c.Blob)
	return f, err
}

// eachTreeEntry calls do for each entry of the tree c, along with the reader from which to get the
// entry's data. c may be nil.
func eachTreeEntry(b Backend, c *tasks.Content, do func(*filetree.Entry, *filetree.Reader) error) error {
	if c == nil {
		return nil
	}

	f, err := openContent(b, c)
	if err != nil {
		return err
	}
	defer f.Close()

	for r := filetree.NewReader(f); ; {
		e, note, err := r.Next()
		switch {
		case err == io.EOF:
			return nil
		case err != nil:
			return api.BadTask("%v", err)
		case note != "":
			continue
		}
		if err := do(&e, r); err != nil {
			return err
		}
	}
}
