package client

import (
	"context"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// Usage measures the CPU and memory use of a job's running tasks, or of a single task, on at most
// 32 workers. That takes a quarter of a second, or two seconds if a worker doesn't answer.
func (c *Client) Usage(ctx context.Context, id tasks.ID) ([]api.TaskUsage, error) {
	return ask[[]api.TaskUsage](ctx, c, http.MethodGet, "/v1/runs/"+id.String()+"/usage", nil, nil)
}

// Report returns the times and memory use of a job's ended tasks. For a schedule, it returns the
// recent failures.
func (c *Client) Report(ctx context.Context, id tasks.ID) (api.Report, error) {
	return ask[api.Report](ctx, c, http.MethodGet, "/v1/runs/"+id.String()+"/report", nil, nil)
}

// PoolJobs lists the unfinished jobs of all agents in the pool. It takes a few seconds if an agent
// doesn't answer.
func (c *Client) PoolJobs(ctx context.Context) (api.PoolJobs, error) {
	return ask[api.PoolJobs](ctx, c, http.MethodGet, "/v1/pool/jobs", nil, nil)
}
