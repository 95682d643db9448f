package jobs

import (
	"context"
	"errors"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// Cancel stops a task, or all the tasks of a job or run, on behalf of the caller.
func (svc *Service) Cancel(ctx context.Context, ref Ref, reason tasks.StopReason) (api.Stopped, error) {
	cancel := func(user string, id tasks.ID) (int, error) { return svc.backend.CancelAs(user, id, reason) }
	return svc.stop(ctx, ref, api.CancelRequest{Reason: reason.String()}, cancel)
}

// CancelUnlessDetached cancels one of this agent's jobs for the client that submitted it. It leaves
// the job running if it has been detached since.
func (svc *Service) CancelUnlessDetached(ctx context.Context, ref Ref, reason tasks.StopReason) (api.Stopped, error) {
	if run, err := svc.runOf(ref.ID); err == nil && run.WasDetached() {
		return api.Stopped{Detached: true}, nil
	}
	return svc.Cancel(ctx, ref, reason)
}

// Drop cancels only the tasks that haven't started yet.
func (svc *Service) Drop(ctx context.Context, ref Ref) (api.Stopped, error) {
	return svc.stop(ctx, ref, api.CancelRequest{Queued: true}, svc.backend.DropAs)
}

// stopper stops one run or task of this agent, in the name of user.
type stopper func(user string, id tasks.ID) (stopped int, err error)

// stop forwards req if another node owns the job. Otherwise, it calls the stopper for each of the
// job's rounds.
func (svc *Service) stop(ctx context.Context, ref Ref, req api.CancelRequest, stop stopper) (api.Stopped, error) {
	c := call{route: "POST /v1/tasks/{id}/cancel", ref: ref, body: req}
	return atOwner(ctx, svc, c, func() (total api.Stopped, _ error) {
		parts, err := svc.partsOf(ref)
		if err != nil {
			return total, err
		}

		// Look this up first, because canceling closes the attempts of silent workers.
		if names := svc.backend.SilentWorkers(parts); len(names) > 0 {
			total.SilentWorkers = &names
		}

		user := CallerOf(ctx)
		for _, part := range parts {
			n, err := stop(user, part)
			hasEnded := len(parts) > 1 && errors.Is(err, tasks.ErrUnknown) // Drop knows only open runs
			if err != nil && !hasEnded {
				return total, svc.unknown(ref.ID, err)
			}
			total.Stopped += n
		}
		return total, nil
	})
}
