package jobs

import (
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
)

// Change applies change to a job, and returns the job's summary. If the job has only one task, id
// may be that task's id.
func (svc *Service) Change(ctx context.Context, id tasks.ID, change tasks.Change) (api.RunSummary, error) {
	c := call{route: "POST /v1/tasks/{id}/change", ref: Ref{ID: id}, body: change}
	return atOwner(ctx, svc, c, func() (api.RunSummary, error) { return svc.change(ctx, id, change) })
}

func (svc *Service) change(ctx context.Context, id tasks.ID, c tasks.Change) (none api.RunSummary, _ error) {
	run, err := svc.runOf(id)
	if err != nil {
		return none, svc.unknown(id, err)
	}
	if id != run.ID() && run.Several() {
		return none, api.BadRequest("%s is a single task, but only a whole job can be changed; hint: use the job's ID, %s", id.Short(), run.ID())
	}

	if err := run.Change(ctx, c); err != nil {
		return none, err
	}

	s, err := svc.summaryOfChanged(run)
	return s, svc.unknown(id, err)
}

// summaryOfChanged returns the summary of the whole job if run is the first run of a retried job,
// and the summary of run alone otherwise.
func (svc *Service) summaryOfChanged(run *master.Run) (api.RunSummary, error) {
	if job := run.RetriedJob(); job != nil && job.First().ID() == run.ID() {
		return svc.summaryOfJob(run.ID())
	}

	s, _, err := svc.backend.Overview(run.ID())
	return summaryOf(s), err
}
