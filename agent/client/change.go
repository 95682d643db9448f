package client

import (
	"context"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// Change pauses or resumes a job or a schedule, or changes its priority or a limit, and returns the
// job's new state. id is the ID of the job, or of its only task. A job's original ID also covers
// its unfinished retries. The error wraps tasks.ErrEnded if the job has ended.
func (c *Client) Change(ctx context.Context, id tasks.ID, change tasks.Change) (api.RunSummary, error) {
	return ask[api.RunSummary](ctx, c, http.MethodPost, "/v1/tasks/"+id.String()+"/change", nil, change)
}

// ChangeLimit sets limit.N in all of the caller's unfinished jobs and schedules that have a limit
// with the same Name and Per, and returns how many there are. Use a client from Mine to include the
// jobs that were submitted under an earlier name of this host.
func (c *Client) ChangeLimit(ctx context.Context, limit tasks.Limit) (api.ChangedJobs, error) {
	return ask[api.ChangedJobs](ctx, c, http.MethodPost, "/v1/limits/change", c.listQuery(), api.LimitChange{Limit: limit})
}
