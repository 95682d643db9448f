package jobs

import (
	"context"
	"errors"
	"net/url"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// ConsumerHeader is set on a request about a run when another job takes that run's files as inputs.
// Its value is the id of the consuming job.
const ConsumerHeader = "Scagent-Consumer"

// AddConsumer records that consumer, a job on another node, uses the files of this agent's run or
// task id.
func (svc *Service) AddConsumer(id, consumer tasks.ID) {
	if run, err := svc.runOf(id); err == nil { // an unknown run has no files to keep
		run.AddConsumer(consumer)
	}
}

// DropFetched removes the output files that a client has finished downloading. Unlike DropFiles, it
// keeps them if an unsuccessful job may still need them.
func (svc *Service) DropFetched(ctx context.Context, ref Ref) (api.KeptFiles, error) {
	c := call{route: "DELETE /v1/tasks/{id}/outputs", ref: ref, query: url.Values{api.FetchedParameter: {"1"}}}
	return atOwner(ctx, svc, c, func() (kept api.KeptFiles, err error) {
		if run, unknown := svc.runOf(ref.ID); unknown == nil { // a task that isn't in the journal may be gone while its files remain
			kept.For, err = run.KeepFetched(ctx, ref.ID)
		}
		if err != nil || !kept.For.IsZero() {
			return kept, err
		}
		return kept, svc.dropFiles(ref)
	})
}

// Receipt records that a client has downloaded the output files, so that they can be removed once
// their disk space is needed. Like DropFetched, it keeps files that an unsuccessful job may still
// need.
func (svc *Service) Receipt(ctx context.Context, ref Ref, receipt api.Receipt) (api.KeptFiles, error) {
	c := call{route: "POST /v1/tasks/{id}/receipt", ref: ref, body: receipt}
	return atOwner(ctx, svc, c, func() (kept api.KeptFiles, err error) {
		run, err := svc.runOf(ref.ID)
		if errors.Is(err, tasks.ErrUnknown) { // a task that isn't in the journal may be gone while its files remain
			return kept, svc.dropFiles(ref)
		} else if err != nil {
			return kept, err
		}

		if ref.ID != run.ID() { // a receipt for a whole job doesn't cover the changes of its failed tasks
			svc.unprotectLeftovers(ctx, ref.ID)
		}

		kept.For, err = run.KeepFetched(ctx, ref.ID)
		if err != nil || !kept.For.IsZero() {
			return kept, err
		}
		return kept, svc.eachPart(ref, func(id tasks.ID) error { return run.FilesDelivered(id, !receipt.OtherUser) })
	})
}
