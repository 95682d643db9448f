package client

import (
	"context"
	"net/http"

	"github.com/scagent/scagent/agent/api/schema"
)

// ChangeData sets and removes keys in the node's data. The agent merges concurrent changes, so none of them is lost.
// Agents up to release 9 answer with the code bad_method.
func (c *Client) ChangeData(ctx context.Context, change schema.DataChange) error {
	return c.call(ctx, http.MethodPatch, "/v1/data", change)
}

// ChangeHosts drains other hosts, or changes their availability or data. It waits for all of them, and returns
// one outcome for each, sorted by name.
func (c *Client) ChangeHosts(ctx context.Context, r schema.HostsRequest) ([]schema.HostOutcome, error) {
	return ask[[]schema.HostOutcome](ctx, c, http.MethodPost, "/v1/hosts", nil, r)
}
