package agent

import (
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/bench"
	"github.com/scagent/scagent/tasks"
)

// ErrBenching is returned by Agent.Bench if another benchmark is already running.
var ErrBenching error = bench.ErrRunning

// Bench benchmarks the pool by submitting tasks through this agent, and calls report with each
// figure as soon as it is measured. It stops early, with the corresponding error, if ctx ends,
// report returns an error, or a task fails. Its tasks are not stored.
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
