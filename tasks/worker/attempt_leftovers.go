package worker

import (
	"context"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/leftover"
)

// LeftoverStore keeps the changes of failed tasks on this worker. blob.Failures implements it.
type LeftoverStore interface {
	Leave(ctx context.Context, l *blob.Leftovers, path, name string) (tasks.Content, error)
	Remove(task tasks.ID)
}

// prepareLeftovers sets at.Leave for a task that keeps its changes if it fails. It removes the
// changes of the task's earlier attempts, which nobody can fetch, and whose space this attempt is
// likely to need.
func (w *Worker) prepareLeftovers(ctx context.Context, a *attempt, at *execution.Attempt) {
	store := w.cfg.Leftovers
	if store == nil || !project.KeepsChanges(a.task) {
		return
	}
	if a.key.N > 1 {
		store.Remove(a.key.Task)
	}

	l := &blob.Leftovers{Set: leftover.NewSet(), Project: project.Family(a.task), Job: at.Run, Task: a.key.Task}
	at.Leave = func(path, name string) (tasks.Content, error) {
		l.Until = time.Now().Add(w.cfg.ProtectLeftovers)
		return store.Leave(ctx, l, path, name)
	}
}
