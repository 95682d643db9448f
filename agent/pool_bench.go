package agent

import (
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/bench"
	"github.com/scagent/scagent/tasks"
)

// ErrBenching is returned by a bench while another one runs.
var ErrBenching error = bench.ErrRunning

// Bench measures the pool through this agent, as a Go program that submits to it would, and
// reports each figure as soon as it is measured. It ends early with the cause of ctx, the
// error of report, or the error of a failed task. Its tasks are not kept.
//
// Deprecated: use client.Client.Bench, see APIHandler.
func (a *Agent) Bench(ctx context.Context, r api.BenchRequest, report func(api.Figure) error) error {
	if err := r.Check(); err != nil {
		return err
	}
	if err := a.maySubmit(); err != nil {
		return err
	}

	return a.bench.Run(ctx, benchAgent{&a.queue}, a.id.ID, r, report)
}

// benchAgent implements bench.Agent.
type benchAgent struct{ *queue }

func (a benchAgent) OpenBatch(target tasks.Target, options tasks.Options, limit int) (bench.Batch, error) {
	return a.queue.OpenBatch(target, options, limit)
}

func (a benchAgent) ExpireBlob(hash string) { a.contents.Blobs.Expire(hash) }
