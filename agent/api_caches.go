package agent

import (
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/caches"
)

func (a *Agent) cacheService() *caches.Service {
	return &caches.Service{Budget: a.budget, Conns: a.conns, Members: a.directory.Members, Submits: a.access.Submits(), Log: a.logger}
}

// Caches serves /v1/cache.
func (b backend) Caches(ctx context.Context, r api.CacheRequest) ([]api.HostCache, error) {
	if err := b.running(); err != nil {
		return nil, err
	}
	return b.cacheService().OfHosts(ctx, r)
}
