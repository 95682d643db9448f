package client

import (
	"context"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// Forget removes an ended job and its results, wherever the job is stored. If the job succeeded, its
// key stays in use. Unless force is set, the agent refuses to remove another owner's job, or a job
// with unread results.
func (c *Client) Forget(ctx context.Context, id tasks.ID, force bool) (api.Forgotten, error) {
	req := api.ForgetRequest{Force: force}
	if c.owner != nil {
		req.OwnerHosts = c.owner.Hosts
		req.OwnerNode = c.owner.Node
	}
	return ask[api.Forgotten](ctx, c, http.MethodPost, "/v1/tasks/"+id.String()+"/forget", nil, req)
}

// Named returns the caller's jobs with the given name, oldest first. It includes the newest such
// job even if it was removed, all unfinished ones, and the newest from each other directory in
// which one was submitted. An empty name selects the newest of all the caller's jobs.
func (c *Client) Named(ctx context.Context, name string) ([]api.NamedJob, error) {
	q := c.listQuery()
	q.Set("name", name)
	return ask[[]api.NamedJob](ctx, c, http.MethodGet, "/v1/names", q, nil)
}
