package transfer

import (
	"context"
	"path/filepath"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/tree"
	"github.com/scagent/scagent/tasks/syntax/rawtext"
)

// maxCheckpointTries is how often a fetch asks for a checkpoint that newer ones keep replacing.
const maxCheckpointTries = 5

// CheckpointWriter writes the checkpoints of a job into the directories of their tasks.
type CheckpointWriter struct {
	To     *ResultWriter
	Layout *Layout
	Made   *tree.NameList // gets all files, also those that To does not want
	// List returns the tasks of a job that have a checkpoint, or one such task.
	List func(context.Context, tasks.ID) ([]api.TaskStatus, error)
}

// HasCheckpoint reports whether a copy of the task's checkpoint is saved.
func HasCheckpoint(t api.TaskStatus) bool { return t.Checkpoint != nil && t.Checkpoint.Blob != "" }

// WriteNewest writes the checkpoint of t. If another one has replaced it meanwhile, it writes that and updates t.
func (w *CheckpointWriter) WriteNewest(ctx context.Context, t *api.TaskStatus) (notes []string, err error) {
	for tries := 1; ; tries++ {
		notes, err := w.write(ctx, *t)
		isReplaced := err != nil && api.ErrorOf(err).Code == api.CodeUnknownBlob
		if !isReplaced || tries == maxCheckpointTries {
			return notes, err
		}

		now, err := w.List(ctx, t.ID)
		if err != nil || len(now) == 0 || !HasCheckpoint(now[0]) { // without one, the task has succeeded
			return nil, err
		}
		*t = now[0]
	}
}

func (w *CheckpointWriter) write(ctx context.Context, t api.TaskStatus) (notes []string, err error) {
	dir, err := w.Layout.allow(filepath.Clean(rawtext.Unescape(t.Checkpoint.Place)))
	if err != nil {
		return nil, err
	}
	if !filepath.IsAbs(dir) {
		dir = filepath.Join(w.To.Dir, dir)
	}

	t.Worker = t.Checkpoint.Worker // a task that waits has none
	dir = filepath.Join(dir, w.Layout.Directory(&api.StreamEvent{Index: t.Index, Result: &t}))
	return w.To.WriteCheckpoint(ctx, &t, dir, w.Made)
}
