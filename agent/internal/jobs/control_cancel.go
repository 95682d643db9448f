package jobs

import (
	"context"
	"errors"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
)

// Cancel stops a task, or all tasks of a job or run, in the name of the caller.
func (svc *Service) Cancel(ctx context.Context, ref Ref, reason tasks.StopReason) (schema.Stopped, error) {
	cancel := func(c Canceller, id tasks.ID) (int, error) { return c.Cancel(id, reason) }
	return svc.stop(ctx, ref, schema.CancelRequest{Reason: reason.String()}, cancel)
}

// CancelUnlessDetached is Cancel for the client that has submitted a job of this agent.
func (svc *Service) CancelUnlessDetached(ctx context.Context, ref Ref, reason tasks.StopReason) (schema.Stopped, error) {
	if run, err := svc.runOf(ref.ID); err == nil && run.WasDetached() {
		return schema.Stopped{Detached: true}, nil
	}
	return svc.Cancel(ctx, ref, reason)
}

// Drop is Cancel for the tasks that have not started.
func (svc *Service) Drop(ctx context.Context, ref Ref) (schema.Stopped, error) {
	return svc.stop(ctx, ref, schema.CancelRequest{Queued: true}, Canceller.Drop)
}

// stopper stops one run or task of this agent.
type stopper func(c Canceller, id tasks.ID) (stopped int, err error)

// stop sends req to another owner, or calls the stopper for each round.
func (svc *Service) stop(ctx context.Context, ref Ref, req schema.CancelRequest, stop stopper) (schema.Stopped, error) {
	c := call{route: "POST /v1/tasks/{id}/cancel", ref: ref, body: req}
	return atOwner(ctx, svc, c, func() (total schema.Stopped, _ error) {
		parts, err := svc.partsOf(ref)
		if err != nil {
			return total, err
		}

		// This comes first, because the cancellation closes the attempts of silent workers.
		if names := svc.backend.SilentWorkers(parts); len(names) > 0 {
			total.SilentWorkers = &names
		}

		canceller := svc.backend.cancellerFor(ctx)
		for _, part := range parts {
			n, err := stop(canceller, part)
			hasEnded := len(parts) > 1 && errors.Is(err, tasks.ErrUnknown) // Drop knows only open runs
			if err != nil && !hasEnded {
				return total, svc.unknown(ref.ID, err)
			}
			total.Stopped += n
		}
		return total, nil
	})
}
