package jobs

import (
	"context"
	"time"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/backoff"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// stallPauses separate the requests of explainStall.
var stallPauses = backoff.Pauses{First: WaitUnsaid, Max: 30 * time.Second}

// explainStall says each of some reasons once, if a job waits for it. It asks the agent
// from time to time, since the stream of results has no notices.
func explainStall(ctx context.Context, cl *client.Client, id tasks.ID, unsaid map[tasks.WaitCode]bool, say func(why string)) {
	for pause := stallPauses.First; len(unsaid) > 0; pause = stallPauses.Next(pause) {
		if elapsed := wake.Wait(ctx, time.After(pause)); !elapsed {
			return
		}

		run, err := cl.Run(ctx, id)
		if err != nil || run.Wait == nil || !unsaid[run.Wait.Code] {
			continue // the stream reports an agent that does not answer
		}
		delete(unsaid, run.Wait.Code)
		say(printable.Text(run.Waits))
	}
}

func (w *waiter) explainStall(ctx context.Context, id tasks.ID) {
	reasons := map[tasks.WaitCode]bool{tasks.WaitNoMatch: true, tasks.WaitFiles: true, tasks.WaitAgent: true}
	explainStall(ctx, w.client, id, reasons, func(why string) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.env.Status("waiting: job %s: %s", id.Short(), why)
	})
}

func (a *attachment) explainFullDisk(ctx context.Context) {
	reasons := map[tasks.WaitCode]bool{tasks.WaitFiles: true, tasks.WaitAgent: true}
	explainStall(ctx, a.client, a.id, reasons, func(why string) {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.env.Status("waiting: %s", why)
	})
}

const (
	// WaitSlice is how long one request waits for workers.
	WaitSlice = 500 * time.Millisecond
	// WaitUnsaid is how long the command waits for workers before it says so.
	WaitUnsaid = 2 * time.Second
	// MaxWaitSeconds is the longest wait for workers, about 30 years.
	MaxWaitSeconds = 1e9
)
