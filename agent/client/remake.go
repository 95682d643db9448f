package client

import (
	"context"
	"io"
	"net/http"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
)

// Remake checks temporary files of a job or a task by their hashes, and has the lost ones made again. The caller repeats
// the call until the answer has no Wait, and then reads the results again. awaited is the Round of the previous answer.
func (c *Client) Remake(ctx context.Context, id tasks.ID, blobs []string, awaited int) (schema.Remaking, error) {
	return ask[schema.Remaking](ctx, c, http.MethodPost, "/v1/tasks/"+id.String()+"/remake", nil, schema.RemakeRequest{Blobs: blobs, Round: awaited})
}

// GetTempTree returns small temporary files of one result in one answer: a tree whose entries are named by their hashes.
// It may lack any file, which GetFile then returns or explains. Agents up to release 5 reject the request.
func (c *Client) GetTempTree(ctx context.Context, task tasks.ID, hashes []string) (io.ReadCloser, error) {
	resp, err := c.do(ctx, http.MethodPost, "/v1/tasks/"+task.String()+"/temp", nil, schema.TempTreeRequest{Blobs: hashes})
	if err != nil {
		return nil, err
	}
	return &body{resp.Body, c, ctx}, nil
}
