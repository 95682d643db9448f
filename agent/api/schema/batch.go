package schema

import (
	"context"

	"github.com/scagent/scagent/tasks"
)

// Batch is a run to which tasks can be added, see master.Batch; *agent.Batch implements it.
type Batch interface {
	ID() tasks.ID
	Hold(t *tasks.Task)
	AddAt(ctx context.Context, index uint32, t *tasks.Task) (tasks.ID, error)
	Seal()
	Cancel(reason tasks.StopReason)
}
