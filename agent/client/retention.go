package client

import (
	"context"
	"net/http"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
)

// Forget removes an ended job with its results, wherever it is kept. Its key stays. Without force, the agent refuses the job of
// another owner, and one with unread results. It needs release 7.
func (c *Client) Forget(ctx context.Context, id tasks.ID, force bool) (schema.Forgotten, error) {
	req := schema.ForgetRequest{Force: force}
	if c.owner != nil {
		req.OwnerHosts = c.owner.Hosts
		req.OwnerNode = c.owner.Node
	}
	return ask[schema.Forgotten](ctx, c, http.MethodPost, "/v1/tasks/"+id.String()+"/forget", nil, req)
}

// Named returns jobs of the caller with a name, the oldest first: the newest, even if it was removed, the open ones, and the newest of
// each further directory. The empty name stands for the newest of all jobs. It needs release 7.
func (c *Client) Named(ctx context.Context, name string) ([]schema.NamedJob, error) {
	q := c.listQuery()
	q.Set("name", name)
	return ask[[]schema.NamedJob](ctx, c, http.MethodGet, "/v1/names", q, nil)
}
