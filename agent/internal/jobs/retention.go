package jobs

import (
	"context"
	"errors"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/ownership"
	"github.com/scagent/scagent/tasks/master"
)

// Forget removes a finished job, including its retries. If the job has only one task, id may be that
// task's id.
func (svc *Service) Forget(ctx context.Context, id tasks.ID, req api.ForgetRequest) (api.Forgotten, error) {
	c := call{route: "POST /v1/tasks/{id}/forget", ref: Ref{ID: id}, body: req}
	return atOwner(ctx, svc, c, func() (api.Forgotten, error) {
		forgotten, err := svc.forget(ctx, id, req)
		if !req.FreeKey {
			return forgotten, err
		}

		// A job that was forgotten earlier is unknown, but may still use its key.
		if run, isFreed := svc.backend.FreeKey(id); isFreed {
			return api.Forgotten{Run: run}, nil
		}
		return forgotten, err
	})
}

func (svc *Service) forget(ctx context.Context, id tasks.ID, req api.ForgetRequest) (none api.Forgotten, _ error) {
	run, err := svc.runOf(id)
	if err != nil {
		return none, svc.unknown(id, err)
	}
	first, err := run.FirstRun()
	if err != nil {
		return none, svc.unknown(id, err)
	}

	if isPart := id != first.ID() && (first.Several() || run.ID() != first.ID()); isPart {
		return none, api.BadRequest("%s is part of a job, but only a whole job can be forgotten; hint: use the job's ID, %s", id.Short(), first.ID())
	}

	caller := ownership.Identity{Owner: CallerOf(ctx), Hosts: req.OwnerHosts, Node: req.OwnerNode}
	return api.Forgotten{Run: first.ID()}, svc.unknown(id, first.Forget(ctx, caller, req.Force))
}

// removalOf returns when and why a run's files were removed, or nil if the backend knows of no
// removal.
func (svc *Service) removalOf(run tasks.ID) *tasks.Removal {
	return svc.backend.Removal(run)
}

// ExplainRemoval extends an error about the missing files of a job or task, to say when and why
// they were removed. It returns err unchanged if that isn't known.
func (svc *Service) ExplainRemoval(ctx context.Context, id tasks.ID, err error) error {
	if err == nil || api.ErrorOf(err).Code != api.CodeUnknownBlob {
		return err
	}

	job, _ := svc.Get(ctx, Job(id)) // if this fails, err is returned unchanged
	if job.Removed == nil {
		return err
	}

	explained := *api.ErrorOf(err)
	removal := "; note: the job's files were removed " + job.Removed.String()
	explained.Message += removal
	if job.Removed.Reason == tasks.RemovedForNewerFailures { // only its inputs are gone
		explained.Message = inputsGone + removal + "; hint: to retry it with your current files, run: scagent retry -project " + id.Short()
	}
	return &explained
}

// Storage returns the state of this agent's job storage, followed by the keepers' if they respond.
// The result is never nil.
func (svc *Service) Storage(ctx context.Context) []api.Storage {
	s := svc.backend.Storage()
	own := api.Storage{Host: s.Host, Full: s.IsFull, LimitBytes: s.LimitBytes, UnfetchedBytes: s.UnfetchedBytes}
	own.Largest = each(s.Largest, func(j master.UnfetchedJob) api.UnfetchedJob { return api.UnfetchedJob(j) })

	return append([]api.Storage{own}, slices.Concat(askPools[[]api.Storage](ctx, svc.cfg.Owners(), "/v1/storage")...)...)
}

// checkNotForgotten returns an error if run, an earlier job with the same key as a new submission,
// has been removed and so has no results to follow.
func (svc *Service) checkNotForgotten(run tasks.ID) error {
	removal := svc.removalOf(run)
	if _, err := svc.backend.Run(run); removal == nil || !errors.Is(err, tasks.ErrUnknown) {
		return nil
	}
	return api.BadRequest("nothing was submitted: a job with the same -key already succeeded; note: it was removed %s; hint: to run it again, use another key", removal)
}
