package client

import (
	"context"
	"errors"
	"net/http"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
)

// Change holds or releases a job or a schedule, or replaces its priority or a limit. It returns the job as it is then.
// id is that of a run, or of its only task. The first id of a job stands for its open retries too. The error wraps
// tasks.ErrEnded if the job has ended.
func (c *Client) Change(ctx context.Context, id tasks.ID, change tasks.Change) (schema.RunSummary, error) {
	s, err := ask[schema.RunSummary](ctx, c, http.MethodPost, "/v1/tasks/"+id.String()+"/change", nil, change)

	var rejected *schema.Error
	if errors.As(err, &rejected) && rejected.Code == schema.CodeNotFound { // an older agent lacks the route
		rejected.Message = "this host's agent, or the one that manages job " + id.Short() + ", is too old to change jobs; hint: restart it with this version of scagent"
		return s, rejected
	}
	return s, err
}

// ChangeLimit gives a new number to all of the caller's unfinished jobs and schedules that have a
// limit with the same name and duration, and returns how many there are. Use a client from Mine
// to include the jobs that were submitted under an earlier name of this host.
func (c *Client) ChangeLimit(ctx context.Context, limit tasks.Limit) (schema.ChangedJobs, error) {
	return ask[schema.ChangedJobs](ctx, c, http.MethodPost, "/v1/limits/change", c.listQuery(), schema.LimitChange{Limit: limit})
}
