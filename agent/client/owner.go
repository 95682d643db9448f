package client

import (
	"net/url"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks/aspect/ownership"
)

// OwnedBy returns a client whose Runs and Tasks methods list only the jobs of one owner, written as
// USER@HOST like the Owner field of Info. Both clients share their connections.
func (c *Client) OwnedBy(owner string) *Client {
	own := *c
	own.owner = &ownership.Identity{Owner: owner}
	return &own
}

// Mine returns a client whose Runs and Tasks methods list only the calling user's jobs. info must
// be the result of c.Info. Unlike with OwnedBy, the lists include jobs submitted under earlier
// names of this host, and omit jobs from another host with the same name.
func (c *Client) Mine(info *api.Info) *Client {
	who := api.IdentityOf(info)

	own := *c
	own.owner = &who
	return &own
}

// listQuery returns the query parameters that restrict a list of jobs or tasks to c.owner, if that
// is set.
func (c *Client) listQuery() url.Values {
	if c.owner == nil {
		return url.Values{}
	}
	return api.OwnerQuery(*c.owner)
}
