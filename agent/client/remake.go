package client

import (
	"context"
	"io"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// Remake is for scagent's own commands. It checks that the temporary files of a job or task, given
// by their hashes, still exist, and has the lost ones recreated. Repeat the call until the response
// has no Wait, passing the previous response's Round as awaited. Then read the job's results again.
func (c *Client) Remake(ctx context.Context, id tasks.ID, blobs []string, awaited int) (api.Remaking, error) {
	return ask[api.Remaking](ctx, c, http.MethodPost, "/v1/tasks/"+id.String()+"/remake", nil, api.RemakeRequest{Blobs: blobs, Round: awaited})
}

// GetTempTree is for scagent's own commands. It downloads several small temporary files of one task
// at once, as a tree whose entries are named by their hashes. Any file may be missing from the
// tree; GetFile then returns the file or says why it can't.
func (c *Client) GetTempTree(ctx context.Context, task tasks.ID, hashes []string) (io.ReadCloser, error) {
	resp, err := c.do(ctx, http.MethodPost, "/v1/tasks/"+task.String()+"/temp", nil, api.TempTreeRequest{Blobs: hashes})
	if err != nil {
		return nil, err
	}
	return &body{resp.Body, c, ctx}, nil
}
