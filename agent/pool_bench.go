package agent

import (
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/bench"
	"github.com/scagent/scagent/tasks"
)

// ErrBenching is the error with which an agent refuses a benchmark while another one is running.
var ErrBenching error = bench.ErrRunning

// Bench serves POST /v1/bench. It submits tasks through this agent, and calls report with each
// figure as soon as it is measured. It stops early, with the corresponding error, if ctx ends,
// report returns an error, or a task fails. Its tasks are not stored.
func (b backend) Bench(ctx context.Context, r api.BenchRequest, report func(api.Figure) error) error {
	if err := r.Check(); err != nil {
		return err
	}
	if err := b.maySubmit(); err != nil {
		return err
	}

	return b.bench.Run(ctx, benchAgent{&b.queue}, b.id.ID, r, report)
}

// benchAgent implements bench.Agent.
type benchAgent struct{ *queue }

func (a benchAgent) OpenBatch(target tasks.Target, options tasks.Options, limit int) (bench.Batch, error) {
	return a.queue.OpenBatch(target, options, limit)
}

func (a benchAgent) ExpireBlob(hash string) { a.contents.Blobs.Expire(hash) }
