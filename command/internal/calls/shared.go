package calls

import (
	"bufio"
	"context"
	"io"
	"path"
	"slices"
	"sync"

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
	r, w := io.Pipe()

	var writing sync.WaitGroup
	writing.Go(func() { w.CloseWithError(f.writeTree(ctx, w, added)) })
	defer writing.Wait()
	defer r.Close()

	hash, size, err := f.client.PutBlob(ctx, r)
	return &tasks.Content{Blob: hash, Size: size}, err
}

// writeTree writes the entries of the current tree that aren't being replaced, followed by the
// added files.
func (f *files) writeTree(ctx context.Context, to io.Writer, added []transfer.InputFile) error {
	buffered := bufio.NewWriterSize(to, 256<<10)
	w := filetree.NewWriter(buffered)

	if err := f.copyTree(ctx, w, namesOf(added)); err != nil {
		return err
	}

	packer := filetree.NewPacker(w)
	packer.Note = f.builder.Note
	packer.Exclude = f.exclude
	for _, in := range added {
		if err := packer.Add(in.Path, in.Name); err != nil {
			return err
		}
	}

	if err := w.Close(); err != nil {
		return err
	}
	return buffered.Flush()
}

// copyTree copies the current tree to w, skipping the replaced names. It reads the tree from the
// agent, because the local files may have changed since they were uploaded.
func (f *files) copyTree(ctx context.Context, w *filetree.Writer, replaced nameSet) error {
	if f.common.Tree == nil {
		return nil
	}

	old, err := f.client.GetBlob(ctx, f.common.Tree.Blob)
	if err != nil {
		return err
	}
	defer old.Close()

	return filetree.CopyEntries(w, filetree.NewReader(old), func(name string) bool { return !replaced.covers(name) })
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
