package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// DropFetched is for scagent's own commands. Like DropOutputs, it deletes output files, but not
// while a job that uses them as inputs has yet to succeed. If id is a job, its files are also kept
// until that job itself has succeeded. keptFor is the job that the files are kept for, or zero if
// they were deleted.
//
// Older agents can't check this. They delete the files if orDrop is set, and otherwise reject the
// request.
func (c *Client) DropFetched(ctx context.Context, id tasks.ID, orDrop bool) (keptFor tasks.ID, err error) {
	query := url.Values{api.FetchedParameter: {"1"}}
	kept, err := askAboutJob[api.KeptFiles](ctx, c, id, http.MethodDelete, "/v1/tasks/"+id.String()+"/outputs", query, nil)
	if orDrop && api.UnknownParameter(err) == api.FetchedParameter {
		err = c.DropOutputs(ctx, id)
	}
	return kept.For, err
}

// SendReceipt is for scagent's own commands. It tells the agent that the caller has downloaded all
// files of an ended task or job, so that the agent may delete them when it needs the space. If
// another job still needs the files, keptFor is that job.
//
// With older agents, whose disks would otherwise fill up, it calls DropFetched instead.
func (c *Client) SendReceipt(ctx context.Context, id tasks.ID, r api.Receipt, orDrop bool) (keptFor tasks.ID, err error) {
	kept, err := askAboutJob[api.KeptFiles](ctx, c, id, http.MethodPost, "/v1/tasks/"+id.String()+"/receipt", nil, r)
	// Agents up to release 5 lack this route.
	if err != nil && api.ErrorOf(err).Status == http.StatusNotFound {
		return c.DropFetched(ctx, id, orDrop)
	}
	return kept.For, err
}
