package agent

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
)

// Change pauses or resumes a job or a schedule, or changes its priority or a limit. Running tasks
// continue. id is the ID of the job, or of its only task. The job may be stored by any agent or by
// the keepers, and the change survives their restarts.
//
// The error wraps tasks.ErrEnded if the job has ended, and tasks.ErrUnknown if there is no such
// job.
func (a *Agent) Change(ctx context.Context, id tasks.ID, c tasks.Change) error {
	_, err := withJobs(ctx, &a.queue, func(ctx context.Context) (api.RunSummary, error) { return a.service.Change(ctx, id, c) })
	return unknownIfNoOwner(err)
}

// ChangeLimit sets limit.N in all unfinished jobs and schedules that have a limit with the same
// Name and Per, and returns how many there are. It affects only the jobs that this user has
// submitted on this host, whether they are stored by this agent, by another copy of the program or
// by the keepers. Jobs that are submitted later keep their own N. It is safe to call it again after
// an error.
func (j Jobs) ChangeLimit(ctx context.Context, limit tasks.Limit) (int, error) {
	answer, err := withJobs(ctx, &j.a.queue, func(ctx context.Context) (api.ChangedJobs, error) {
		return j.a.service.ChangeLimit(ctx, j.identity(), limit)
	})
	return answer.Changed, err
}

// Cancel stops a task, or all tasks of a job and its retries, and returns how many it has stopped.
// The reason, usually tasks.StopCancel, selects the signals that processes get. The job may be
// stored by any agent or by the keepers. The error wraps tasks.ErrUnknown if there is no such job.
func (q *queue) Cancel(id tasks.ID, reason tasks.StopReason) (int, error) {
	return q.cancelWith(context.Background(), id, reason)
}

// cancelWith is like Cancel, but takes a context.
func (q *queue) cancelWith(ctx context.Context, id tasks.ID, reason tasks.StopReason) (int, error) {
	answer, err := withJobs(ctx, q, func(ctx context.Context) (api.Stopped, error) {
		return q.service.Cancel(ctx, jobs.Job(id), reason)
	})
	return answer.Stopped, unknownIfNoOwner(err)
}

// unknownIfNoOwner makes err also match tasks.ErrUnknown if it says that the job's ID belongs to no
// known member.
func unknownIfNoOwner(err error) error {
	var e *api.Error
	if errors.As(err, &e) && e.Code == api.CodeOwnerAway && e.Status == http.StatusNotFound {
		return fmt.Errorf("%w: %w", tasks.ErrUnknown, err)
	}
	return err
}
