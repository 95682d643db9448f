package agent

import (
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/pooljobs"
)

func (a *Agent) poolJobsService() *pooljobs.Service {
	return &pooljobs.Service{Master: a.master, Conns: a.conns, Submits: a.access.Submits(), IsPool: a.term != nil}
}

// PoolJobs serves /v1/pool/jobs.
func (b backend) PoolJobs(ctx context.Context) (api.PoolJobs, error) {
	if err := b.running(); err != nil {
		return api.PoolJobs{}, err
	}
	return b.poolJobsService().OfPool(ctx)
}
