package client

import (
	"context"
	"net/http"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
)

// Remake checks temporary files of a job or a task by their hashes, and has the lost ones made again. The caller repeats
// the call until the answer has no Wait, and then reads the results again. awaited is the Round of the previous answer.
func (c *Client) Remake(ctx context.Context, id tasks.ID, blobs []string, awaited int) (schema.Remaking, error) {
	return ask[schema.Remaking](ctx, c, http.MethodPost, "/v1/tasks/"+id.String()+"/remake", nil, schema.RemakeRequest{Blobs: blobs, Round: awaited})
}
