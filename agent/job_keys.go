package agent

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// All functions share one namespace for job keys and schedule names. The submitter itself checks
// that an existing job with the same key calls the same function.

// checkDuplicate returns an error if job id, which already has the key, runs something other than
// the function of t.
func (a *Agent) checkDuplicate(ctx context.Context, id tasks.ID, key string, t *tasks.Task) error {
	holder, err := a.describeHolder(ctx, id)

	rejected, isRejected := errors.AsType[*api.Error](err)
	switch {
	case isRejected && rejected.Code == api.CodeUnknownTask:
		return nil // the job was removed, and only its key remains
	case err != nil:
		return err
	case t.Kind != tasks.Function || callsFunction(&holder, t):
		return nil
	}
	return fmt.Errorf("%w: the key %q belongs to job %s of %s, so %s was not enqueued; hint: give each function its own keys, such as %q",
		tasks.ErrBadOptions, key, id, holder.Command, t.Name, t.Name+"/"+key)
}

// describeHolder returns the overview of job id, which has the key in question. The agent that
// stores the job has just answered, but may be a copy of the program that is shutting down, so
// describeHolder retries for up to siblingPatience.
func (a *Agent) describeHolder(ctx context.Context, id tasks.ID) (api.RunOverview, error) {
	deadline := time.Now().Add(siblingPatience)
	for {
		holder, err := a.overviewOf(ctx, id)

		var rejected *api.Error
		isAway := errors.As(err, &rejected) && rejected.Status >= http.StatusInternalServerError
		if !isAway || a.running() != nil || time.Now().After(deadline) {
			return holder, err
		}

		if !wake.Wait(ctx, time.After(awaitRetry)) {
			return holder, ctx.Err()
		}
	}
}

// callsFunction reports whether job calls the same function as t.
func callsFunction(job *api.RunOverview, t *tasks.Task) bool {
	isOfOtherKind := job.Task != nil && job.Task.Kind != "" && job.Task.Kind != t.Kind
	return job.Command == t.Line() && !isOfOtherKind
}

// checkReplaceable returns an error if a schedule belongs to another function of another program.
func (a *Agent) checkReplaceable(old *api.RunOverview, name string, t *tasks.Task) error {
	program := ""
	if old.Schedule != nil {
		program = old.Schedule.Program
	}

	if program == "" || program == phrase.Line(a.cfg.Program) || callsFunction(old, t) {
		return nil
	}
	return fmt.Errorf("%w: the schedule %q already calls %s for the program %s, so %s was not scheduled; hint: choose another name, or cancel it with: scagent cancel %s",
		tasks.ErrBadOptions, name, old.Command, program, t.Name, old.Run)
}
