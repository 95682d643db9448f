package agent

import (
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/removal"
)

// RemoveHosts shuts hosts out of the pool by giving the other members a new secret. It serves POST
// /v1/remove.
func (b backend) RemoveHosts(ctx context.Context, req api.RemoveRequest) (api.Removal, error) {
	if err := b.running(); err != nil {
		return api.Removal{}, err
	}
	return b.removals.Remove(ctx, req)
}

// hostRemovals returns the record of removed hosts. An agent that runs inside another one, such as
// the keepers' pool member, uses the outer agent's record.
func (a *Agent) hostRemovals() *removal.Remover {
	if a.host != nil {
		return a.host.removals
	}
	return a.removals
}

// removalAgent implements removal.Agent.
type removalAgent struct{ *Agent }

// Dismiss kills the attempts that run on removed hosts, before their connections are closed.
func (a removalAgent) Dismiss(ids []string) {
	for _, id := range ids {
		a.master.Dismiss(id)
		if pool := a.parts.PoolMaster.Load(); pool != nil {
			pool.Dismiss(id)
		}
	}
}

// Expel takes a removed host off the member list, and ends the tasks that no other host may run. It
// also stops the tasks that the removed host has sent to this worker.
func (a removalAgent) Expel(id string) {
	a.pool.Expel(id)
	a.master.Expel(id)
	if a.worker != nil {
		a.worker.Expel(id)
	}
}
