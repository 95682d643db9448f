package agent

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/aspect/ownership"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/syntax/calendar"
)

// Like jobs from the command line, enqueued jobs go through the job service, so that they reach the
// keepers if there are any.

var _ tasks.Queue = (*Agent)(nil)

// Enqueue is for scagent's own use; programs call tasks.Func.Enqueue instead. It implements
// tasks.Queue by storing t as a job.
func (a *Agent) Enqueue(ctx context.Context, t tasks.Task, o tasks.JobOptions) (id tasks.ID, duplicate bool, err error) {
	ownership.SetProgram(&t, a.document.Program) // so that the keepers know who may read the argument
	req, done, err := a.jobRequest(ctx, t, &o)
	if err != nil {
		return id, false, a.cfg.withFields(err)
	}
	defer done()

	s, err := a.submitAmongReplicas(ctx, req, &o)
	if err == nil && s.Duplicate {
		err = a.checkDuplicate(ctx, s.Run, o.Key, &t)
	}
	if err != nil {
		return id, false, err
	}
	return s.Run, s.Duplicate, nil
}

// submitDetached submits a background job. The job goes to the keepers if there are any, and
// otherwise to this agent, or to the copy of this program that stores the job keys.
func (a *Agent) submitDetached(ctx context.Context, req api.SubmitRequest) (api.Submitted, error) {
	const maxTries = 5

	s, err := withJobs(ctx, &a.queue, func(ctx context.Context) (api.Submitted, error) {
		for try := 1; ; try++ {
			answer, err := a.service.Submit(ctx, jobs.Submission{SubmitRequest: req})
			if try == maxTries || req.Options.Key == "" || !a.siblings.mayRepeat(err) || ctx.Err() != nil {
				return answer.Value, err
			}
		}
	})
	return s, a.cfg.withFields(err)
}

// jobRequest builds the request that submits t as a job. The caller must call done after the
// submission.
func (a *Agent) jobRequest(ctx context.Context, t tasks.Task, o *tasks.JobOptions) (r api.SubmitRequest, done func(), err error) {
	for _, limit := range o.Limits {
		if err := limit.Validate(); err != nil {
			return r, nil, fmt.Errorf("%w: limit %.80q: %w", tasks.ErrBadOptions, limit, err)
		}
	}

	options := o.Options()
	options.Limits = tasks.FormatLimits(o.Limits)
	if err := options.Validate(); err != nil {
		return r, nil, err
	}

	options.WaitWorkers = cmp.Or(o.WaitWorkers, tasks.DetachedWait)
	options.Key = o.Key
	options.Start = &tasks.Start{At: o.At}

	target, err := dispatch.OneWorker(o.Target)
	if err != nil {
		return r, nil, err
	}

	s := tasks.Submission{Task: t}
	done, err = a.queue.prepare(tasks.WithMetadata(ctx, o.Metadata), &s)
	return api.SubmitRequest{
		Task:      api.TaskSpec(s.Task),
		Target:    target,
		Options:   api.OptionsSpecOf(options),
		Unmatched: true,
	}, done, err
}

// awaitRetry is how long to wait before asking again about a job when the agent that stores it is
// down.
const awaitRetry = time.Second

// Await is for scagent's own use; programs call tasks.Job.Wait instead. It implements tasks.Queue
// by waiting for the job's result.
func (a *Agent) Await(ctx context.Context, id tasks.ID) (tasks.Result, error) {
	for {
		if err := a.running(); err != nil {
			return tasks.Result{}, err
		}

		s, err := a.firstResult(ctx, id)
		if s != nil {
			return resultOf(s)
		}

		// A rejected request would be rejected again.
		if rejected, ok := errors.AsType[*api.Error](err); ok && rejected.Status < http.StatusInternalServerError {
			return tasks.Result{}, err
		}

		if err := a.running(); err != nil {
			return tasks.Result{}, err
		}
		if !wake.Wait(ctx, time.After(awaitRetry)) {
			return tasks.Result{}, ctx.Err()
		}
	}
}

// resultOf converts the final status of a job's task to a tasks.Result.
func resultOf(s *api.TaskStatus) (tasks.Result, error) {
	if s.State == tasks.StateDone && s.Error != "" { // the task succeeded, but its return value was lost
		return tasks.Result{State: s.State}, errors.New(s.Error)
	}

	value := slices.Clone(s.Result) // the master may still use this slice
	if value == nil {
		value = json.RawMessage("null")
	}

	return tasks.Result{
		ID:       s.ID,
		Run:      s.Run,
		Key:      s.Key,
		Kind:     s.Kind,
		State:    s.State,
		Worker:   s.Worker,
		WorkerID: s.WorkerID,
		Attempt:  s.Attempt,
		Outcome: tasks.Outcome{
			Code:     s.Reason,
			Exit:     s.ExitCode,
			Text:     s.Error,
			Cause:    s.Cause,
			Value:    value,
			Encoding: tasks.JSON,
		},
	}, nil
}

// Peek is for scagent's own use; programs call tasks.Job.Status instead. It implements tasks.Queue
// by returning the job's result, or only its state if it hasn't ended.
func (a *Agent) Peek(ctx context.Context, id tasks.ID) (tasks.Result, error) {
	run, err := a.overviewOf(ctx, id)
	switch {
	case err != nil:
		return tasks.Result{}, err
	case run.FinishedAt != nil:
		return a.peekResult(ctx, id)
	case run.Running > 0:
		return tasks.Result{State: tasks.StateRunning}, nil
	}
	return tasks.Result{State: tasks.StateQueued}, nil
}

// peekResult returns the result of a job that has ended. Unlike Await, it doesn't wait for the agent
// that stores the job.
func (a *Agent) peekResult(ctx context.Context, id tasks.ID) (tasks.Result, error) {
	s, err := a.firstResult(ctx, id)
	if s == nil {
		return tasks.Result{}, cmp.Or(err, io.ErrUnexpectedEOF)
	}
	return resultOf(s)
}

// firstResult waits for the first result of a job. It returns nil if the job ends without one.
func (q *queue) firstResult(ctx context.Context, id tasks.ID) (*api.TaskStatus, error) {
	return withJobs(ctx, q, func(ctx context.Context) (*api.TaskStatus, error) {
		events, err := q.service.Follow(ctx, jobs.Job(id), jobs.FollowOptions{Muted: true})
		if err != nil {
			return nil, err
		}
		defer events.Close()

		for {
			e, err := events.Next(ctx)
			if err == io.EOF {
				return nil, nil
			}
			if err != nil || e.Result != nil {
				return e.Result, err
			}
		}
	})
}

// scheduleKeyPrefix is put before a schedule's name to form its job key.
const scheduleKeyPrefix = "every/"

// Every makes the pool call f with the argument in on a schedule, and returns the schedule's ID.
// The schedule is a duration such as "15m", or a five-field cron expression in this host's time
// zone. If o.At is in the future, the first call is made then, or with a cron expression at the
// first matching time from then on. A call is skipped if the previous one is still waiting or
// running.
//
// The schedule is stored like a job of tasks.Func.Enqueue, and continues until it is cancelled, for
// example with Jobs.RemoveSchedule. Call Every each time the program starts. An existing schedule
// with the same name keeps its times and any hold if its definition is unchanged, and is replaced
// otherwise.
//
// With keepers, the whole pool has one schedule for each name, no matter which programs call Every.
// It replaces those that earlier calls have left on other hosts. Without keepers, the replicas of a
// program share one schedule for each name and function (see Config.Program), though its ID differs
// on each. If o.Target names a single host, that host has a schedule of its own.
//
// The error wraps tasks.ErrBadOptions if name or schedule is empty, if o.Key is set, or if the name
// is in use for a different function of a different Config.Program. Nothing is changed then.
func Every[In, Out any](ctx context.Context, a *Agent, name, schedule string, f tasks.Func[In, Out], in In, o tasks.JobOptions) (tasks.ID, error) {
	if name == "" || schedule == "" || o.Key != "" {
		return tasks.ID{}, fmt.Errorf("%w: Every needs a name and a schedule such as 15m, and takes no Key; note: the name already identifies the schedule", tasks.ErrBadOptions)
	}

	t, err := f.JobTask(in, &o)
	if err != nil {
		return tasks.ID{}, err
	}

	o.Key = scheduleKeyPrefix + name
	req, done, err := a.jobRequest(ctx, t, &o)
	if err != nil {
		return tasks.ID{}, err
	}
	defer done()

	req.Options.Every = schedule
	req.Task.Metadata = o.Metadata // leave out the trace of ctx, which doesn't apply to later calls

	// The job's name ends with a digest of the request, so that a later call of Every detects any
	// change.
	same := req
	same.Options.At = o.At.Format(time.RFC3339Nano) // the delay differs at each start
	what, _ := json.Marshal(same)                   // cannot fail for these fields
	req.Options.Name = fmt.Sprintf("%s@%.3x", name, sha256.Sum256(what))

	// The zone is left out of the digest. Otherwise, programs in two zones would keep replacing
	// each other's schedule.
	zone, warning := calendar.FindLocalZone()
	req.Options.Zone = zone
	if warning != nil && calendar.DependsOnZone("", schedule) {
		a.logger.Warn("agent: a schedule may run at the wrong times", "name", name, logs.Quoted("err", warning))
	}

	req.Options.Program = a.cfg.Program
	if _, err := a.syncSchedules(ctx, nil); err != nil {
		return tasks.ID{}, err
	}

	s, err := a.ensureSchedule(ctx, name, req)
	if err != nil {
		return s.Run, err
	}
	return s.Run, a.replaceLocalSchedule(ctx, &req.Options, s)
}

// replaceLocalSchedule ends this host's schedule with the key in o, if kept is the keepers' one. A
// new schedule there takes over the hold of an equal local one.
func (a *Agent) replaceLocalSchedule(ctx context.Context, o *api.OptionsSpec, kept api.Submitted) error {
	for _, owner := range a.siblings.agentsOr(a) {
		local, _ := owner.master.JobWithKey(o.Key)
		isMoving := !kept.Duplicate && local.ID != kept.Run && local.Schedule == o.Name
		if isMoving && local.IsHeld {
			if err := a.Change(ctx, kept.Run, tasks.Change{Hold: new(true)}); err != nil {
				return err
			}
		}

		a.endTwin(ctx, owner, o.Key)
	}
	return nil
}

// ensureSchedule submits a schedule. If one with the same key exists, it is kept if its job name,
// which includes the digest, is the same. Otherwise it is replaced.
func (a *Agent) ensureSchedule(ctx context.Context, name string, req api.SubmitRequest) (api.Submitted, error) {
	for {
		s, err := a.submitDetached(ctx, req)
		if err != nil || !s.Duplicate {
			return s, err
		}

		old, err := a.describeHolder(ctx, s.Run)
		if err != nil || old.Name == req.Options.Name {
			return s, err
		}
		if err := a.checkReplaceable(&old, name, req.Task.Task()); err != nil {
			return api.Submitted{}, err
		}

		if _, err := a.cancelWith(ctx, s.Run, tasks.StopCancel); err != nil {
			return api.Submitted{}, err
		}
		if _, err := a.firstResult(ctx, s.Run); err != nil { // wait for it to end, which frees its key
			return api.Submitted{}, err
		}
	}
}
