package client

import (
	"context"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// SendReceipt is for scagent's own commands. It tells the agent that the caller has downloaded all
// files of an ended task or job, so that the agent may delete them when it needs the space. If
// another job still needs the files, keptFor is that job.
func (c *Client) SendReceipt(ctx context.Context, id tasks.ID, r api.Receipt) (keptFor tasks.ID, err error) {
	kept, err := askAboutJob[api.KeptFiles](ctx, c, http.MethodPost, "/v1/tasks/"+id.String()+"/receipt", nil, r)
	return kept.For, err
}
