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
	"github.com/scagent/scagent/tasks/aspect/ownership"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// Jobs offers scagent's job commands, such as submit, retry and fetch, as methods. Get one from
// Agent.Jobs. It is safe for concurrent use. New jobs are stored by the keepers if the pool has
// any. Otherwise this agent stores them, though a job with a key or a limit may go to another copy
// of the program (see Config.Program).
//
// Most methods accept the ID of any job in the pool, or of a single task. An ID covers the job
// together with its retries, so each task has its newest result. Errors for an unknown ID wrap
// tasks.ErrUnknown. Warnings about files go to the agent's log.
type Jobs struct{ a *Agent }

// Jobs returns the agent's job operations. They return ErrNotStarted before Start, and ErrClosed
// after Stop.
func (a *Agent) Jobs() Jobs { return Jobs{a} }

// do runs an operation through withJobs, but returns errors that have no API code unchanged. Errors
// from the program's own files or writers thus keep their types.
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

// Get returns the current state of a job, without waiting for it to end.
func (j Jobs) Get(ctx context.Context, id tasks.ID) (api.RunOverview, error) {
	job, err := j.a.overviewOf(ctx, id)
	return job, unknownIfNoOwner(err)
}

// JobFilter selects the jobs that Jobs.List returns. The zero value uses the defaults.
type JobFilter struct {
	// Limit is the maximum number of jobs, up to 10,000. If there are more, unfinished and newer
	// jobs are preferred. Default: 1000.
	Limit int
	// Owner selects the jobs of one user, written as USER@HOST. Default: all users.
	Owner string

	// State selects the jobs whose newest result is in this state, so a failed job that has
	// succeeded in a retry is done. For a job with several tasks, one such task is enough.
	// Default: all states.
	State tasks.State
	// Function selects the jobs that call the Go function with this name. Default: all jobs.
	Function string
	// Key selects the jobs with this key. There may be several, because a failed job frees its key.
	// Default: all jobs.
	Key string
}

// ErrIncompleteList is returned by Jobs.List if the keepers, or another copy or replica of the
// program, don't answer. List still returns the jobs that are stored elsewhere.
var ErrIncompleteList = errors.New("the list is incomplete, because the keepers or a replica of the program didn't respond; hint: check them with: scagent members")

// List returns the jobs that pass f, oldest first. It covers this agent, the keepers, and the
// program's other copies and live replicas. If one of them doesn't answer, it returns the other jobs
// together with ErrIncompleteList. The error wraps tasks.ErrBadOptions if f.Limit or f.State is invalid.
func (j Jobs) List(ctx context.Context, f JobFilter) ([]api.RunSummary, error) {
	if f.Limit < 0 || f.Limit > jobs.MaxListed {
		return nil, fmt.Errorf("%w: Limit is %d, expected 0 to %d", tasks.ErrBadOptions, f.Limit, jobs.MaxListed)
	}

	filter := jobs.Filter{Limit: f.Limit, Owner: ownership.Identity{Owner: f.Owner}, Rounds: true, Function: f.Function, Key: f.Key}
	switch {
	case f.State == tasks.StateQueued, f.State == tasks.StateRunning, f.State.Final():
		filter.States = []tasks.State{f.State}
	case f.State != "":
		return nil, fmt.Errorf("%w: State is %.80q, expected a constant such as tasks.StateFailed", tasks.ErrBadOptions, f.State)
	}

	list, err := withJobs(ctx, &j.a.queue, func(ctx context.Context) (jobs.List[api.RunSummary], error) {
		return j.a.service.List(ctx, filter)
	})
	if err == nil && (list.Incomplete || list.LacksReplica) {
		err = ErrIncompleteList
	}
	return list.Items, err
}

// Cancel stops the unfinished tasks of a job, and returns how many there were. It does not wait for
// them to end.
func (j Jobs) Cancel(ctx context.Context, id tasks.ID) (int, error) {
	return j.a.cancelWith(ctx, id, tasks.StopCancel)
}

// Forget deletes a finished job with its retries, results and files, even if nobody has read them.
// It also frees the job's key, so that the same work can be enqueued again. That works even for a job
// that `scagent forget` has deleted, which leaves the key in use.
//
// Forget returns an error if the job hasn't ended, or if an unfinished job needs it.
func (j Jobs) Forget(ctx context.Context, id tasks.ID) error {
	return j.do(ctx, func(ctx context.Context) error {
		_, err := j.a.service.Forget(ctx, id, api.ForgetRequest{Force: true, FreeKey: true})
		return err
	})
}

// Change pauses or resumes a job or a schedule, or changes its priority or a limit, exactly as
// Agent.Change does. The error wraps tasks.ErrEnded if the job has ended.
func (j Jobs) Change(ctx context.Context, id tasks.ID, c tasks.Change) error {
	return j.a.Change(ctx, id, c)
}

// ErrJobFailed is wrapped by the error of Jobs.Wait for a job that has ended without success.
var ErrJobFailed = errors.New("the job did not succeed")

// Wait waits for a job to end, and returns its final state. If the job didn't succeed, it returns
// the state together with an error that wraps ErrJobFailed. It keeps waiting while the agent that
// stores the job is down. If ctx ends first, the job continues.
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

		// The job was retried meanwhile, or the agent that stores it is down.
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
