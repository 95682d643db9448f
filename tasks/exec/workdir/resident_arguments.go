package workdir

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/changes"
)

// Calls only read their large arguments (package opaque). A process that may read the cache gets a
// symbolic link to the cached file. Any other process gets a hard link or a copy, which is kept as long
// as the next call uses the same argument.

// argumentCopies records, by name, the copies of large arguments that are kept between calls.
type argumentCopies map[string]argumentCopy

type argumentCopy struct {
	blob  string
	stamp changes.Stamp
}

func isArgument(in *tasks.Input) bool {
	return in.Blob != "" && strings.HasPrefix(in.Name, opaque.ArgumentPrefix) && !strings.Contains(in.Name, "/")
}

// removeOtherArguments removes the copies that the call t doesn't need, and any that an earlier call
// has changed.
func (r *Resident) removeOtherArguments(t *tasks.Task) {
	for name, kept := range r.arguments {
		isNeeded := slices.ContainsFunc(t.Inputs, func(in tasks.Input) bool { return in.Name == name && in.Blob == kept.blob })
		if st, err := r.work.Lstat(name); isNeeded && err == nil && kept.stamp.IsUnchanged(changes.StampOf(st)) {
			continue
		}

		r.work.RemoveAll(name) // if this fails, Reset finds the file
		delete(r.arguments, name)
	}
}

// placeArguments links a call's large arguments from the cache where possible. It returns the names of
// the inputs that are now present and so needn't be copied.
func (r *Resident) placeArguments(ctx context.Context, a *execution.Attempt, inputs []tasks.Input) (present map[string]bool, err error) {
	present = map[string]bool{}
	for i := range inputs {
		in := &inputs[i]
		_, present[in.Name] = r.arguments[in.Name]
		if present[in.Name] || !isArgument(in) || !r.readsCache() {
			continue
		}

		if present[in.Name], err = r.link(ctx, a, in); err != nil {
			return nil, err
		}
	}
	return present, nil
}

func (r *Resident) readsCache() bool {
	isInImage := r.spec.Box != nil && r.spec.Box.Image != nil
	return r.spec.User == nil && !isInImage && runtime.GOOS != "windows"
}

// sharedFile is content that is stored in the worker's cache, such as a blob.Held.
type sharedFile interface{ SharedPath() string }

// link makes a symbolic link to the cached file of an input, and reports whether it could.
func (r *Resident) link(ctx context.Context, a *execution.Attempt, in *tasks.Input) (bool, error) {
	content, err := openContent(ctx, a, &in.Content, fmt.Sprintf("input %q", in.Name))
	if err != nil {
		return false, err
	}
	r.linked = append(r.linked, content)

	file, isCached := content.(sharedFile)
	if !isCached {
		return false, nil
	}

	target, err := filepath.Abs(file.SharedPath())
	if err == nil {
		err = r.work.Symlink(target, in.Name)
	}
	return err == nil, nil
}

func (r *Resident) releaseLinked() {
	for _, content := range r.linked {
		content.Close()
	}
	r.linked = nil
}

func (r *Resident) noteCopies(placed []tasks.Input) {
	for _, in := range placed {
		if !isArgument(&in) {
			continue
		}
		if st, err := r.work.Lstat(in.Name); err == nil {
			r.arguments[in.Name] = argumentCopy{in.Blob, changes.StampOf(st)}
		}
	}
}

// WriteResultFile writes the file of an opaque result, as if the current call had done so.
func (r *Resident) WriteResultFile(value io.Reader) error {
	return process.AsUser(r.spec.User, func() error {
		f, err := r.work.OpenFile(opaque.ResultName, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
		if err != nil {
			return err
		}

		_, err = io.Copy(f, value)
		return errors.Join(err, f.Close())
	})
}

// withResultFile returns a copy of a that also collects the call's result file (opaque.ResultName).
// It returns a itself if the call didn't write that file.
func (r *Resident) withResultFile(a *execution.Attempt) *execution.Attempt {
	mode := opaque.ModeOf(a.Task)
	if mode == "" {
		return a
	}
	if _, err := r.work.Lstat(opaque.ResultName); err != nil {
		return a
	}

	t := *a.Task
	t.PackOutputs = t.PackOutputs && len(t.AllOutputs()) > 0
	if mode.Holds() {
		t.OutputsTemp = append(slices.Clip(t.OutputsTemp), opaque.ResultName)
	} else {
		t.Outputs = append(slices.Clip(t.Outputs), opaque.ResultName)
	}

	extended := *a
	extended.Task = &t
	return &extended
}

// moveResultFile moves the call's result file into the directory to, which avoids copying it. It
// returns errors.ErrUnsupported for any other file, and if the process runs as another user or in a
// sandbox, since it could then write to a file that it must not change.
func (r *Resident) moveResultFile(name string, to *Dir) error {
	if name != opaque.ResultName || r.spec.User != nil || r.spec.Box != nil {
		return errors.ErrUnsupported
	}
	return os.Rename(filepath.Join(r.dir.path, name), filepath.Join(to.path, name))
}
