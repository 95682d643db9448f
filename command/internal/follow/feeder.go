package follow

import (
	"context"
	"sync"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdutil"
)

// Feeder adds tasks to a batch, and is the Source of its events. One goroutine calls Add and Seal, and another one Next.
// An event with an Error is about a task that the agent has rejected. The results of the accepted tasks follow.
type Feeder struct {
	*client.Batch
	watch sync.Once
}

// OpenFeeder begins a batch.
func OpenFeeder(ctx context.Context, e *cmdutil.Env, c *client.Client, r api.BatchRequest) (*Feeder, error) {
	b, err := c.OpenBatch(ctx, r)
	return &Feeder{Batch: b}, err
}

func (f *Feeder) Next(ctx context.Context) (api.StreamEvent, error) {
	f.watch.Do(func() { context.AfterFunc(ctx, f.Close) })

	e, err := f.Batch.Next()
	if e.Error != nil {
		err = nil
	}
	return e, err
}

func (f *Feeder) Close() { f.Batch.Close() }
