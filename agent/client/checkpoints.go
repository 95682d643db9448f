package client

import (
	"context"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// Checkpoints returns the tasks of a job that have a saved checkpoint, or a problem with saving
// one. id may also be a single task. Download a checkpoint with GetFile, which works until a newer
// checkpoint replaces it.
func (c *Client) Checkpoints(ctx context.Context, id tasks.ID) ([]api.TaskStatus, error) {
	return ask[[]api.TaskStatus](ctx, c, http.MethodGet, "/v1/runs/"+id.String()+"/checkpoints", nil, nil)
}
