package calls

import (
	"bufio"
	"context"
	"errors"
	"io"
	"path"
	"slices"
	"sync"

	"github.com/scagent/scagent/agent/files/dirsend"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// share adds input files for all later calls. Each value has the syntax of -in, and replaces any
// earlier input with the same name. The files are merged into the task's tree, so that a task
// refers to any number of modules by a single hash.
func (f *files) share(ctx context.Context, values []string) error {
	var parsed jobflags.Job
	for _, value := range values {
		if err := parsed.AddInput(value); err != nil {
			return err
		}
	}

	added, err := f.builder.Expand(parsed.Inputs)
	if err != nil || len(added) == 0 {
		return err
	}

	merged, err := f.uploadTree(ctx, added)
	if err != nil {
		return err
	}

	f.keep(merged.Blob)
	if old := f.common.Tree; old != nil {
		f.release(old.Blob)
	}

	names := namesOf(added)
	f.common.Tree = merged
	f.common.Inputs = slices.DeleteFunc(f.common.Inputs, func(in tasks.Input) bool { return names.covers(in.Name) })
	return nil
}

// branch saves the common task, so that restore can undo any changes that share makes to it.
func (f *files) branch() (restore func()) {
	before := *f.common
	f.common.Inputs = slices.Clone(before.Inputs)
	if before.Tree != nil {
		f.keep(before.Tree.Blob)
	}

	return func() {
		if f.common.Tree != nil {
			f.release(f.common.Tree.Blob)
		}
		*f.common = before
	}
}

// uploadTree uploads a new tree that consists of the current tree and the added files.
func (f *files) uploadTree(ctx context.Context, added []transfer.InputFile) (*tasks.Content, error) {
	replaced := namesOf(added)
	keeps := func(name string) bool { return !replaced.covers(name) }

	if old := f.common.Tree; old != nil && filetree.IsTreeName(old.Blob) {
		if merged, err := f.amendTree(ctx, added, keeps); !errors.Is(err, errors.ErrUnsupported) {
			return merged, err
		}
	}

	r, w := io.Pipe()
	var writing sync.WaitGroup
	writing.Go(func() { w.CloseWithError(f.writeTree(ctx, w, added, keeps)) })
	defer writing.Wait()
	defer r.Close()

	hash, size, err := f.client.PutBlob(ctx, r)
	return &tasks.Content{Blob: hash, Size: size}, err
}

// amendTree implements uploadTree for a tree with a manifest, whose data needn't be copied.
func (f *files) amendTree(ctx context.Context, added []transfer.InputFile, keeps func(string) bool) (*tasks.Content, error) {
	t, lister := dirsend.NewTree()
	if err := f.addFiles(lister, added); err != nil {
		return nil, err
	}

	merged, notes, err := t.Amend(ctx, f.client, f.common.Tree.Blob, keeps)
	for _, note := range notes {
		f.builder.Note(note)
	}
	return &merged, err
}

func (f *files) addFiles(to *filetree.Packer, added []transfer.InputFile) error {
	to.Note = f.builder.Note
	to.Exclude = f.exclude
	for _, in := range added {
		if err := to.Add(in.Path, in.Name); err != nil {
			return err
		}
	}
	return nil
}

// writeTree writes the entries of the current tree that aren't being replaced, followed by the
// added files.
func (f *files) writeTree(ctx context.Context, to io.Writer, added []transfer.InputFile, keeps func(string) bool) error {
	buffered := bufio.NewWriterSize(to, 256<<10)
	w := filetree.NewWriter(buffered)

	if err := f.copyTree(ctx, w, keeps); err != nil {
		return err
	}
	if err := f.addFiles(filetree.NewPacker(w), added); err != nil {
		return err
	}

	if err := w.Close(); err != nil {
		return err
	}
	return buffered.Flush()
}

// copyTree copies the current tree to w, skipping the replaced names. It reads the tree from the
// agent, because the local files may have changed since they were uploaded.
func (f *files) copyTree(ctx context.Context, w *filetree.Writer, keeps func(string) bool) error {
	if f.common.Tree == nil {
		return nil
	}

	old, err := f.client.GetBlob(ctx, f.common.Tree.Blob)
	if err != nil {
		return err
	}
	defer old.Close()

	return filetree.CopyEntries(w, filetree.NewReader(old), keeps)
}

// nameSet is a set of paths relative to the work directory.
type nameSet map[string]bool

func namesOf(files []transfer.InputFile) nameSet {
	names := nameSet{}
	for _, in := range files {
		names[in.Name] = true
	}
	return names
}

// covers reports whether the set contains name or one of its parent directories.
func (s nameSet) covers(name string) bool {
	for ; name != path.Dir(name); name = path.Dir(name) {
		if s[name] {
			return true
		}
	}
	return false
}
