package workdir

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"path"
	"path/filepath"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/taskerr"
)

// restore unpacks the first readable copy in Checkpoint.From into the directory. It returns how
// long the task had run when that copy was saved.
func (d *Dir) restore(ctx context.Context, a *execution.Attempt, files checkpointFiles) (ran time.Duration, err error) {
	for _, saved := range a.Task.Checkpoint.From {
		err = d.restoreCopy(ctx, a, files, saved)
		if errors.Is(err, taskerr.ErrBlobNotFound) || errors.Is(err, taskerr.ErrBlobCorrupt) || errors.Is(err, taskerr.ErrBlobDamaged) {
			continue
		}
		if err != nil {
			return 0, cmp.Or(context.Cause(ctx), internal("restore the checkpoint", err))
		}
		return saved.Ran, nil
	}

	if err != nil { // another attempt has replaced these copies since the offer, so the master must offer the task again
		return 0, &process.Error{Code: tasks.Busy, Fault: tasks.FaultStart, Text: "restore the checkpoint: " + err.Error()}
	}
	return 0, nil
}

// restoreCopy restores one saved copy of the checkpoint. It changes nothing unless it can open all
// of the copy's blobs.
func (d *Dir) restoreCopy(ctx context.Context, a *execution.Attempt, files checkpointFiles, saved tasks.CheckpointCopy) error {
	results := d.carrier.inheritable(saved.Results)

	var blobs []io.Reader
	for _, content := range append([]tasks.Content{saved.Content}, results.Blobs()...) {
		r, err := a.Open(ctx, &content)
		if err != nil {
			return err
		}
		defer r.Close()

		blobs = append(blobs, r)
	}

	if err := d.unpackCheckpoint(ctx, blobs[0], files); err != nil {
		return err
	}
	return d.inherit(ctx, results, blobs[1:])
}

// unpackCheckpoint unpacks a copy. Each path in it replaces what the inputs, the repository or the setup have there.
func (d *Dir) unpackCheckpoint(ctx context.Context, r io.Reader, files checkpointFiles) error {
	var failed error
	isUnpacked := map[string]bool{} // directories

	u := filetree.NewUnpacker(files.root)
	u.Outside = true // the task made these links itself
	u.Each = func(e *filetree.Entry) {
		if !isUnpacked[path.Dir(e.Name)] {
			failed = cmp.Or(failed, files.remove(e.Name))
		}
		if e.Mode.IsDir() {
			isUnpacked[e.Name] = true
		}
	}

	unpackErr := u.Unpack(ctx, r, ".")
	finishErr := u.Finish()
	if err := cmp.Or(failed, unpackErr, finishErr); err != nil {
		return err
	}
	awaitForks()

	if user := d.cfg.User; user != nil {
		return d.Give(int(user.UID), int(user.GID))
	}
	return nil
}

// remove removes a path with everything below it.
func (c checkpointFiles) remove(name string) error {
	parent, err := c.root.OpenRoot(filepath.FromSlash(path.Dir(name)))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer parent.Close()

	return taskfs.RemoveIn(parent, path.Base(name))
}
