package agent

import (
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/usage"
	"github.com/scagent/scagent/tasks"
)

func (a *Agent) usageService() *usage.Service {
	return &usage.Service{Self: a.conns.ID, Worker: a.worker, Client: a.conns.Client}
}

// JobUsage serves /v1/runs/{id}/usage.
func (b backend) JobUsage(ctx context.Context, id tasks.ID) ([]api.TaskUsage, error) {
	job, err := b.overviewOf(ctx, id)
	if err != nil {
		return nil, err
	}
	return b.usageService().Of(ctx, job.Tasks), nil
}
