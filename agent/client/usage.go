package client

import (
	"context"
	"net/http"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
)

// Usage measures the running tasks of a job, or one task, on at most 32 workers. That takes a quarter of a second, or two
// seconds if a worker is silent. The code of the error is schema.CodeNotFound if the agent is too old.
func (c *Client) Usage(ctx context.Context, id tasks.ID) ([]schema.TaskUsage, error) {
	return ask[[]schema.TaskUsage](ctx, c, http.MethodGet, "/v1/runs/"+id.String()+"/usage", nil, nil)
}

// Report tells the times and the memory of the ended tasks of a job, or the recent failures of a schedule.
func (c *Client) Report(ctx context.Context, id tasks.ID) (schema.Report, error) {
	return ask[schema.Report](ctx, c, http.MethodGet, "/v1/runs/"+id.String()+"/report", nil, nil)
}

// PoolJobs lists the open jobs of all agents. It takes some seconds if one does not answer.
func (c *Client) PoolJobs(ctx context.Context) (schema.PoolJobs, error) {
	return ask[schema.PoolJobs](ctx, c, http.MethodGet, "/v1/pool/jobs", nil, nil)
}
