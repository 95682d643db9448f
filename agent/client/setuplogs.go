package client

import (
	"context"
	"net/http"

	"github.com/scagent/scagent/tasks"
)

// SetupLogs returns the output so far of the setups of a job or a task, the oldest first. The code of the error is
// not_found if the agent is too old for this request.
func (c *Client) SetupLogs(ctx context.Context, id tasks.ID) ([]tasks.SetupLog, error) {
	return ask[[]tasks.SetupLog](ctx, c, http.MethodGet, "/v1/runs/"+id.String()+"/setups", nil, nil)
}
