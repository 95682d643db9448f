package agent

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
)

// newJobService returns the service behind the methods of Agent for jobs.
func (a *Agent) newJobService() *jobs.Service {
	return jobs.New(backend{a}, jobs.Config{
		Locate:       a.locate,
		Owners:       func() *jobs.Owners { return (*jobs.Owners)(a.runningOwners()) },
		Layers:       a.layerCache,
		Temporary:    a.cfg.Temporary,
		ResolveImage: a.cfg.ResolveImage,
	})
}

// withJobs runs operations of the job service in the name of this process. Their context ends with ctx, with the agent, and
// when do returns. It lacks the values of ctx, because these would not reach another owner either. The error is the cause
// of ctx or an *api.Error, wherever the job is kept.
func withJobs[T any](ctx context.Context, q *queue, do func(context.Context) (T, error)) (none T, _ error) {
	if err := cmp.Or(q.running(), context.Cause(ctx)); err != nil {
		return none, err
	}

	caller := func() jobs.Caller { return jobs.Caller{Owner: q.owner, FirstHost: q.firstHost} }
	own, cancel := context.WithCancel(jobs.WithDeadlineOf(jobs.WithCaller(q.ctx, caller), ctx))
	defer cancel()
	stop := context.AfterFunc(ctx, cancel)
	defer stop()

	result, err := do(own)
	switch {
	case err == nil:
		return result, nil
	case ctx.Err() != nil:
		return result, q.explainTimeout(context.Cause(ctx))
	case q.ctx.Err() != nil:
		return result, ErrClosed
	}
	return result, api.ErrorOf(err)
}

// explainTimeout tells a caller whose deadline has passed if the search for a copy of the state directory is the likely reason.
func (q *queue) explainTimeout(err error) error {
	if !errors.Is(err, context.DeadlineExceeded) || q.running() != nil {
		return err
	}
	return q.master.ExplainDelay(err)
}

// overviewOf returns a job with its newest results, wherever it is kept.
func (q *queue) overviewOf(ctx context.Context, id tasks.ID) (api.RunOverview, error) {
	return withJobs(ctx, q, func(ctx context.Context) (api.RunOverview, error) { return q.service.Get(ctx, jobs.Job(id)) })
}

// checkReachable returns an error if the agent is not up, or if a task is in a queue that no agent runs.
func (q *queue) checkReachable(id tasks.ID) error {
	if err := q.running(); err != nil {
		return err
	}
	if err := q.idle.Explain(id, tasks.ErrUnknown); !errors.Is(err, tasks.ErrUnknown) {
		return err
	}
	return nil
}

// locate returns the owner of a task or run of another node, see jobs.Config.
func (q *queue) locate(ctx context.Context, id tasks.ID) (*jobs.Remote, error) {
	if err := q.checkReachable(id); err != nil {
		return nil, err
	}
	return (*jobs.Owners)(q.owners).Locate(ctx, id)
}

// elsewhere relays a request about a task or run of another node to its owner, see server.Options.
func (q *queue) elsewhere(w http.ResponseWriter, r *http.Request, id tasks.ID) (bool, error) {
	if err := q.checkReachable(id); err != nil {
		return true, err
	}
	return q.owners.Elsewhere(w, r, id)
}

// runningOwners returns the owners of other tasks, or nil unless the agent is up.
func (q *queue) runningOwners() *server.Owners {
	if q.running() != nil {
		return nil
	}
	return q.owners
}
