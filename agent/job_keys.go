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
)

// Keys and the names of schedules have one namespace for all functions. The submitter compares the job that has a key with its own,
// so the check also works with the keepers and copies of older releases.

// checkDuplicate returns an error if the job that has the key of a task runs something else.
func (a *Agent) checkDuplicate(ctx context.Context, id tasks.ID, key string, t *tasks.Task) error {
	holder, err := a.describeHolder(ctx, id)

	var rejected *api.Error
	switch {
	case errors.As(err, &rejected) && rejected.Code == api.CodeUnknownTask:
		return nil // a forgotten job keeps its key, and has no result
	case err != nil:
		return err
	case t.Kind != tasks.Function || callsFunction(&holder, t):
		return nil
	}
	return fmt.Errorf("%w: the key %q belongs to job %s of %s, so %s was not enqueued; hint: give each function its own keys, such as %q",
		tasks.ErrBadOptions, key, id, holder.Command, t.Name, t.Name+"/"+key)
}

// describeHolder returns the job that has a key. Its owner has just answered, but may be a copy that stops.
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

// callsFunction reports whether a job calls the function of a task.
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

	if program == "" || program == tasks.Line(a.cfg.Program) || callsFunction(old, t) {
		return nil
	}
	return fmt.Errorf("%w: the schedule %q already calls %s for the program %s, so %s was not scheduled; hint: choose another name, or cancel it with: scagent cancel %s",
		tasks.ErrBadOptions, name, old.Command, program, t.Name, old.Run)
}
