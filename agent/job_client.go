package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client/jobstream"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/ownership"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// Jobs does in a Go program what the commands for jobs do. The keepers store its jobs if the pool has any, and otherwise
// this agent does. It is safe for concurrent use.
//
// An id may be that of any job in the pool, or of one task. It stands for the job with all its retries, so each task has
// its newest result. Errors for an unknown id wrap tasks.ErrUnknown. Warnings about files go to the log of the agent.
type Jobs struct{ a *Agent }

// Jobs returns the operations on jobs. They fail unless the agent runs.
func (a *Agent) Jobs() Jobs { return Jobs{a} }

// do is withJobs for an operation that also uses files or writers of the program. Their errors keep their types.
func (j Jobs) do(ctx context.Context, operation func(context.Context) error) error {
	var own error
	_, err := withJobs(ctx, &j.a.queue, func(ctx context.Context) (struct{}, error) {
		own = operation(ctx)
		return struct{}{}, own
	})

	var converted *api.Error
	if own != nil && errors.As(err, &converted) && converted.Code == api.CodeInternal {
		return own
	}
	return unknownIfNoOwner(err)
}

func (j Jobs) warn(text string) { j.a.logger.Warn("agent: files of a job: " + printable.Text(text)) }

// Get returns the state of a job.
func (j Jobs) Get(ctx context.Context, id tasks.ID) (api.RunOverview, error) {
	job, err := j.a.overviewOf(ctx, id)
	return job, unknownIfNoOwner(err)
}

// JobFilter selects the jobs of Jobs.List.
type JobFilter struct {
	Limit int    // at most 10,000; unfinished and newer jobs are preferred. Default: 1000.
	Owner string // USER@HOST. Default: all owners.
}

// ErrIncompleteList is the error of Jobs.List if the keepers do not answer. The list then has the other jobs.
var ErrIncompleteList = errors.New("the list is incomplete, because the keepers aren't responding; hint: check them with: scagent keep")

// List returns the jobs of this agent and of the keepers, the oldest first.
// It includes the jobs of the program's other copies.
func (j Jobs) List(ctx context.Context, f JobFilter) ([]api.RunSummary, error) {
	if f.Limit < 0 || f.Limit > jobs.MaxListed {
		return nil, fmt.Errorf("%w: Limit is %d, expected 0 to %d", tasks.ErrBadOptions, f.Limit, jobs.MaxListed)
	}

	list, err := withJobs(ctx, &j.a.queue, func(ctx context.Context) (jobs.List[api.RunSummary], error) {
		return j.a.service.List(ctx, jobs.Filter{Limit: f.Limit, Owner: ownership.Identity{Owner: f.Owner}, Rounds: true})
	})
	if err == nil && list.Incomplete {
		err = ErrIncompleteList
	}
	return list.Items, err
}

// Cancel stops the unfinished tasks of a job, and returns their number. It does not wait for their end.
func (j Jobs) Cancel(ctx context.Context, id tasks.ID) (int, error) {
	return j.a.cancelWith(ctx, id, tasks.StopCancel)
}

// Change is Agent.Change.
func (j Jobs) Change(ctx context.Context, id tasks.ID, c tasks.Change) error {
	return j.a.Change(ctx, id, c)
}

// ErrJobFailed is wrapped by the error of Jobs.Wait for a job that has ended without success.
var ErrJobFailed = errors.New("the job did not succeed")

// Wait returns the state of a job at its end, even if the error wraps ErrJobFailed. It keeps waiting while the agent that
// stores the job is away. If ctx ends first, the job continues.
func (j Jobs) Wait(ctx context.Context, id tasks.ID) (api.RunOverview, error) {
	for {
		for _, err := range j.Results(ctx, id) {
			if err != nil {
				return api.RunOverview{}, err
			}
		}

		job, err := j.Get(ctx, id)
		if err != nil && !jobstream.Restarting(api.ErrorOf(err)) {
			return job, err
		}
		if job.FinishedAt != nil {
			return job, failureOf(&job)
		}

		// The job was retried meanwhile, or its agent is away.
		if !wake.Wait(ctx, time.After(awaitRetry)) {
			return job, context.Cause(ctx)
		}
	}
}

// failureOf returns the error for a job that has ended, or nil after a success.
func failureOf(job *api.RunOverview) error {
	allDone := job.Done == job.Count && !job.Interrupted
	if allDone || job.Found {
		return nil
	}

	err := fmt.Errorf("%w: %d of %d done", ErrJobFailed, job.Done, job.Count)
	for _, t := range job.Tasks {
		if t.State != tasks.StateDone {
			return fmt.Errorf("%w; note: task %s: %s", err, t.ID.Short(), cmp.Or(t.Error, string(t.State)))
		}
	}
	return err
}
