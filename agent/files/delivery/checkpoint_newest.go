package delivery

import (
	"context"
	"path/filepath"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks/syntax/rawtext"
)

// maxCheckpointTries limits how many times a fetch tries to download a task's checkpoint while
// newer checkpoints keep replacing it.
const maxCheckpointTries = 5

// HasCheckpoint reports whether a copy of the task's checkpoint is saved.
func HasCheckpoint(t api.TaskStatus) bool { return t.Checkpoint != nil && t.Checkpoint.Blob != "" }

// writeNewestCheckpoint writes the checkpoint of t. If the task has saved a newer checkpoint in the
// meantime, it updates t and writes the newer one.
func (f *Fetch) writeNewestCheckpoint(ctx context.Context, t *api.TaskStatus) (notes []note.Note, err error) {
	for tries := 1; ; tries++ {
		notes, err := f.writeCheckpoint(ctx, *t)
		isReplaced := err != nil && api.ErrorOf(err).Code == api.CodeUnknownBlob
		if !isReplaced || tries == maxCheckpointTries {
			return notes, err
		}

		now, err := f.Agent.Checkpoints(ctx, t.ID)
		if err != nil || len(now) == 0 || !HasCheckpoint(now[0]) { // no checkpoint means that the task has succeeded
			return nil, err
		}
		*t = now[0]
	}
}

func (f *Fetch) writeCheckpoint(ctx context.Context, t api.TaskStatus) (notes []note.Note, err error) {
	dir, err := f.Receiver.allow(filepath.Clean(rawtext.Unescape(t.Checkpoint.Place)))
	if err != nil {
		return nil, err
	}
	if !filepath.IsAbs(dir) {
		dir = filepath.Join(f.Receiver.cfg.Dir, dir)
	}

	t.Worker = t.Checkpoint.Worker // a waiting task has no worker
	dir = filepath.Join(dir, f.Receiver.layout.directory(&api.StreamEvent{Index: t.Index, Result: &t}))
	return f.Receiver.deliverCheckpoint(ctx, &t, dir)
}
