package client

import (
	"context"
	"net/http"

	"github.com/scagent/scagent/agent/api"
)

// ChangeData sets and removes individual keys in the node's data. The agent merges concurrent
// changes, so none of them is lost.
func (c *Client) ChangeData(ctx context.Context, change api.DataChange) error {
	return c.call(ctx, http.MethodPatch, "/v1/data", change)
}

// ChangeHosts drains other hosts, or changes their availability or data. It waits for all of them, and returns
// one outcome for each, sorted by name.
func (c *Client) ChangeHosts(ctx context.Context, r api.HostsRequest) ([]api.HostOutcome, error) {
	return ask[[]api.HostOutcome](ctx, c, http.MethodPost, "/v1/hosts", nil, r)
}
