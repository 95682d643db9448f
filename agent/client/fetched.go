package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
)

// DropFetched is DropOutputs, except that the files stay while a job that takes them has not succeeded. The files of a run
// also stay until its own job has succeeded. keptFor is that job, or zero if the files were removed.
//
// An older agent cannot decide that. It removes the files if orDrop is set, and otherwise rejects the request.
func (c *Client) DropFetched(ctx context.Context, id tasks.ID, orDrop bool) (keptFor tasks.ID, err error) {
	query := url.Values{schema.FetchedParameter: {"1"}}
	kept, err := askAboutJob[schema.KeptFiles](ctx, c, id, http.MethodDelete, "/v1/tasks/"+id.String()+"/outputs", query, nil)
	if orDrop && schema.UnknownParameter(err) == schema.FetchedParameter {
		err = c.DropOutputs(ctx, id)
	}
	return kept.For, err
}

// SendReceipt says that the caller has all files of an ended task or run. They stay until their room is needed, unless
// the job keptFor still needs them.
//
// An agent of release 5 or earlier gets DropFetched instead, because its disk would fill up.
func (c *Client) SendReceipt(ctx context.Context, id tasks.ID, r schema.Receipt, orDrop bool) (keptFor tasks.ID, err error) {
	kept, err := askAboutJob[schema.KeptFiles](ctx, c, id, http.MethodPost, "/v1/tasks/"+id.String()+"/receipt", nil, r)
	if err != nil && schema.ErrorOf(err).Status == http.StatusNotFound {
		return c.DropFetched(ctx, id, orDrop)
	}
	return kept.For, err
}
