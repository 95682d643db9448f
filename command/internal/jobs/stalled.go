package jobs

import (
	"context"
	"time"

	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/backoff"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// stallPauses separate the requests of explainStall.
var stallPauses = backoff.Pauses{First: WaitUnsaid, Max: 30 * time.Second}

// explainStall says once that no worker matches a job, and once that the disk of its agent is full. It asks the agent
// from time to time, since the stream of results has no notices.
func (w *waiter) explainStall(ctx context.Context, id tasks.ID) {
	unsaid := map[tasks.WaitCode]bool{tasks.WaitNoMatch: true, tasks.WaitFiles: true}

	for pause := stallPauses.First; len(unsaid) > 0; pause = stallPauses.Next(pause) {
		if elapsed := wake.Wait(ctx, time.After(pause)); !elapsed {
			return
		}

		run, err := w.client.Run(ctx, id)
		if err != nil || run.Wait == nil || !unsaid[run.Wait.Code] {
			continue // the stream reports an agent that does not answer
		}
		delete(unsaid, run.Wait.Code)

		w.mu.Lock()
		w.env.Inform("waiting: %s: %s", id.Short(), printable.Text(run.Waits))
		w.mu.Unlock()
	}
}

const (
	// WaitSlice is how long one request waits for workers.
	WaitSlice = 500 * time.Millisecond
	// WaitUnsaid is how long the command waits for workers before it says so.
	WaitUnsaid = 2 * time.Second
	// MaxWaitSeconds is the longest wait for workers, about 30 years.
	MaxWaitSeconds = 1e9
)
