package api

import (
	"context"

	"github.com/scagent/scagent/tasks"
)

// Batch is a submission to which tasks can be added one by one. *agent.Batch implements it, and
// master.Batch documents the methods.
type Batch interface {
	ID() tasks.ID
	Hold(t *tasks.Task)
	AddAt(ctx context.Context, index uint32, t *tasks.Task) (tasks.ID, error)
	Seal()
	Cancel(reason tasks.StopReason)
}
