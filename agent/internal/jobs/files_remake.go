package jobs

import (
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// Remake checks the given temporary files of a job or task, and starts recreating any that are
// lost. It doesn't wait for them.
func (svc *Service) Remake(ctx context.Context, id tasks.ID, blobs []string, awaited int) (api.Remaking, error) {
	for _, hash := range blobs {
		if !tasks.IsHash(hash) {
			return api.Remaking{}, BadHash(hash)
		}
	}

	c := call{route: "POST /v1/tasks/{id}/remake", ref: Ref{ID: id}, body: api.RemakeRequest{Blobs: blobs, Round: awaited}}
	return atOwner(ctx, svc, c, func() (api.Remaking, error) { return svc.remake(ctx, id, blobs, awaited) })
}

func (svc *Service) remake(ctx context.Context, id tasks.ID, blobs []string, awaited int) (api.Remaking, error) {
	run, err := svc.runOf(id)
	if err != nil {
		return api.Remaking{}, svc.unknown(id, err)
	}

	state, err := run.Remake(ctx, id, blobs, awaited)
	return api.Remaking(state), svc.unknown(id, err)
}
