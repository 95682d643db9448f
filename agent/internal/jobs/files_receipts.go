package jobs

import (
	"context"
	"errors"
	"net/url"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
)

// ConsumerHeader has the id of the job for which a node asks about a run, if that job takes the files of the run.
const ConsumerHeader = "Scagent-Consumer"

// AddConsumer records that a job of another node takes the files of a run or task of this agent.
func (svc *Service) AddConsumer(id, consumer tasks.ID) {
	if run, err := svc.runOf(id); err == nil { // an unknown run has no files to keep
		run.AddConsumer(consumer)
	}
}

// DropFetched is DropFiles for a client that only says that it has the files. They stay if an unsuccessful job may need them.
func (svc *Service) DropFetched(ctx context.Context, ref Ref) (schema.KeptFiles, error) {
	c := call{route: "DELETE /v1/tasks/{id}/outputs", ref: ref, query: url.Values{schema.FetchedParameter: {"1"}}}
	return atOwner(ctx, svc, c, func() (kept schema.KeptFiles, err error) {
		if run, unknown := svc.runOf(ref.ID); unknown == nil { // files can outlast a task outside the journal
			kept.For, err = run.KeepFetched(ctx, ref.ID)
		}
		if err != nil || !kept.For.IsZero() {
			return kept, err
		}
		return kept, svc.dropFiles(ref)
	})
}

// Receipt is DropFetched, except that the files stay until their room is needed.
func (svc *Service) Receipt(ctx context.Context, ref Ref, receipt schema.Receipt) (schema.KeptFiles, error) {
	c := call{route: "POST /v1/tasks/{id}/receipt", ref: ref, body: receipt}
	return atOwner(ctx, svc, c, func() (kept schema.KeptFiles, err error) {
		run, err := svc.runOf(ref.ID)
		if errors.Is(err, tasks.ErrUnknown) { // files can outlast a task outside the journal
			return kept, svc.dropFiles(ref)
		} else if err != nil {
			return kept, err
		}

		kept.For, err = run.KeepFetched(ctx, ref.ID)
		if err != nil || !kept.For.IsZero() {
			return kept, err
		}
		return kept, svc.eachPart(ref, func(id tasks.ID) error { return run.FilesDelivered(id, !receipt.OtherUser) })
	})
}
