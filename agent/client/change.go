package client

import (
	"context"
	"errors"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// Change pauses or resumes a job or a schedule, or changes its priority or a limit, and returns the
// job's new state. id is the ID of the job, or of its only task. A job's original ID also covers
// its unfinished retries. The error wraps tasks.ErrEnded if the job has ended.
func (c *Client) Change(ctx context.Context, id tasks.ID, change tasks.Change) (api.RunSummary, error) {
	s, err := ask[api.RunSummary](ctx, c, http.MethodPost, "/v1/tasks/"+id.String()+"/change", nil, change)

	var rejected *api.Error
	if errors.As(err, &rejected) && rejected.Code == api.CodeNotFound { // an older agent lacks the route
		rejected.Message = "this host's agent, or the one that manages job " + id.Short() + ", is too old to change jobs; hint: restart it with this version of scagent"
		return s, rejected
	}
	return s, err
}

// ChangeLimit sets limit.N in all of the caller's unfinished jobs and schedules that have a limit
// with the same Name and Per, and returns how many there are. Use a client from Mine to include the
// jobs that were submitted under an earlier name of this host.
func (c *Client) ChangeLimit(ctx context.Context, limit tasks.Limit) (api.ChangedJobs, error) {
	return ask[api.ChangedJobs](ctx, c, http.MethodPost, "/v1/limits/change", c.listQuery(), api.LimitChange{Limit: limit})
}
