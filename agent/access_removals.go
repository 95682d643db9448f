package agent

import (
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/removal"
)

// remove shuts hosts out of the pool, see client.Client.Remove.
func (a *Agent) remove(ctx context.Context, req api.RemoveRequest) (api.Removal, error) {
	if err := a.running(); err != nil {
		return api.Removal{}, err
	}
	return a.removals.Remove(ctx, req)
}

// hostRemovals returns the removals that this host has adopted. The member pool adopts none itself.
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

// Expel takes a removed host off the list of members, and ends the tasks that only it may run. It also stops the tasks
// that the host has sent to this worker.
func (a removalAgent) Expel(id string) {
	a.pool.Expel(id)
	a.master.Expel(id)
	if a.worker != nil {
		a.worker.Expel(id)
	}
}
