package client

import (
	"net/url"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks/ownership"
)

// OwnedBy returns a client whose Runs and Tasks list only the jobs of an owner, such as the Owner of Info. Older agents
// reject these requests. Both clients share their connections.
func (c *Client) OwnedBy(owner string) *Client {
	own := *c
	own.owner = &ownership.Identity{Owner: owner}
	return &own
}

// Mine is OwnedBy for the user who has received info. The lists include the jobs from earlier names of this host, and omit
// those of another host with its name.
func (c *Client) Mine(info *schema.Info) *Client {
	who := schema.IdentityOf(info)

	own := *c
	own.owner = &who
	return &own
}

// listQuery returns the parameters that each list of runs or tasks has.
func (c *Client) listQuery() url.Values {
	if c.owner == nil {
		return url.Values{}
	}
	return schema.OwnerQuery(*c.owner)
}
