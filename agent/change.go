package agent

import (
	"context"

	"github.com/scagent/scagent/tasks"
)

// Change holds or releases a job or a schedule, or replaces its priority or its limit. Running tasks continue. The job may
// belong to this agent, to another one or to the keepers, and the change survives their restarts. id is that of a run, or of
// its only task. The error wraps tasks.ErrEnded if the job has ended, and tasks.ErrUnknown if there is no such job.
func (a *Agent) Change(ctx context.Context, id tasks.ID, c tasks.Change) error {
	if err := a.running(); err != nil {
		return err
	}

	_, err := a.local.client.Change(ctx, id, c)
	return err
}
