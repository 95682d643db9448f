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

// newJobService returns the job service, which implements Agent's job methods wherever a job is
// stored.
func (a *Agent) newJobService() *jobs.Service {
	b := backend{a}
	return jobs.New(b, jobs.Config{
		Locate:       a.locate,
		Owners:       func() *jobs.Owners { return (*jobs.Owners)(b.Owners()) },
		Layers:       b.Layers,
		Temporary:    a.cfg.Temporary,
		ResolveImage: a.cfg.ResolveImage,
	})
}

// withJobs calls do with a context for the job service, which identifies this process as the
// caller. That context ends when ctx ends, when the agent closes, or when do returns. It doesn't
// carry the values of ctx, because they wouldn't reach a job on another agent either.
//
// The error is the cause of ctx or an *api.Error, no matter where the job is stored.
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

// explainTimeout adds an explanation to a deadline error if the agent is still checking whether its
// state directory is a copy, which is the likely cause of the delay.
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

// checkReachable returns an error if the agent isn't running, or if id belongs to a queue in the
// state directory that no agent runs.
func (q *queue) checkReachable(id tasks.ID) error {
	if err := q.running(); err != nil {
		return err
	}
	if err := q.idle.Explain(id, tasks.ErrUnknown); !errors.Is(err, tasks.ErrUnknown) {
		return err
	}
	return nil
}

// locate finds the other node that stores the task or job id. It implements jobs.Config.Locate.
func (q *queue) locate(ctx context.Context, id tasks.ID) (*jobs.Remote, error) {
	if err := q.checkReachable(id); err != nil {
		return nil, err
	}
	return (*jobs.Owners)(q.owners).Locate(ctx, id)
}

// Elsewhere relays a request about a task or job to the other node that stores it.
func (b backend) Elsewhere(w http.ResponseWriter, r *http.Request, id tasks.ID) (bool, error) {
	if err := b.checkReachable(id); err != nil {
		return true, err
	}
	return b.owners.Elsewhere(w, r, id)
}

// Owners returns the way to the jobs of other nodes, or nil if the agent isn't running.
func (b backend) Owners() *server.Owners {
	if b.running() != nil {
		return nil
	}
	return b.owners
}
