package client

import (
	"net/url"

	"github.com/scagent/scagent/agent/api/schema"
)

// OwnedBy returns a client whose Runs and Tasks list only the jobs of an owner, such as the Owner of Info. Older agents
// reject these requests. Both clients share their connections.
func (c *Client) OwnedBy(owner string) *Client {
	own := *c
	own.owner = owner
	return &own
}

// listQuery returns the parameters that each list of runs or tasks has.
func (c *Client) listQuery() url.Values {
	if c.owner == "" {
		return url.Values{}
	}
	return url.Values{schema.OwnerParameter: {c.owner}}
}
