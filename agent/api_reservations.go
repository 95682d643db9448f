package agent

import (
	"context"

	"github.com/scagent/scagent/agent/internal/reservations"
	"github.com/scagent/scagent/tasks"
)

func (a *Agent) reservationsService() *reservations.Service {
	return &reservations.Service{Worker: a.worker, Conns: a.conns, Submits: a.access.Submits()}
}

// Reservations serves /v1/members/{id}/reservations.
func (b backend) Reservations(ctx context.Context, member string) ([]tasks.ResourceUse, error) {
	if err := b.running(); err != nil {
		return nil, err
	}
	return b.reservationsService().Of(ctx, member)
}
