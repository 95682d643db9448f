package client

import (
	"context"
	"net/http"

	"github.com/scagent/scagent/tasks"
)

// SetupLogs returns the output that the setup commands of a job or task have written so far, oldest
// first.
func (c *Client) SetupLogs(ctx context.Context, id tasks.ID) ([]tasks.SetupLog, error) {
	return ask[[]tasks.SetupLog](ctx, c, http.MethodGet, "/v1/runs/"+id.String()+"/setups", nil, nil)
}
