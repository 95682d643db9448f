package client

import (
	"context"
	"net/http"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
)

// Checkpoints returns the tasks of a job, or one task, if they have a saved checkpoint or a problem with it. GetFile
// returns the blob of a checkpoint until a newer one replaces it. The code of the error is not_found if the agent is too
// old for this request.
func (c *Client) Checkpoints(ctx context.Context, id tasks.ID) ([]schema.TaskStatus, error) {
	return ask[[]schema.TaskStatus](ctx, c, http.MethodGet, "/v1/runs/"+id.String()+"/checkpoints", nil, nil)
}
