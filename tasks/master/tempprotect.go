package master

import (
	"context"

	"github.com/scagent/scagent/tasks"
)

// TempHolder is implemented by a Jobs that protects the files which an unfinished job leaves on its workers.
type TempHolder interface {
	// HoldTemp holds these files of a job of any node as its tasks end, and releases them when ctx ends.
	HoldTemp(ctx context.Context, id tasks.ID)
}

// protectTemp protects the files of a job that a run waits for, until ctx ends. By then the run holds them itself.
func (m *Master) protectTemp(ctx context.Context, id tasks.ID) {
	if holder, ok := m.cfg.Jobs.(TempHolder); ok {
		m.wg.Go(func() { holder.HoldTemp(ctx, id) })
	}
}
