package jobcmd

import (
	"context"
	"time"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/membership/backoff"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// stallPauses is the backoff between explainStall's requests.
var stallPauses = backoff.Pauses{First: WaitUnsaid, Max: 30 * time.Second}

// explainStall polls the agent, and calls say when the job is waiting for one of the reasons in
// unsaid. It reports each reason only once, and removes it from unsaid. It has to poll because the
// result stream doesn't say why a job waits.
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
	// WaitUnsaid is how long a command waits for workers in silence before it prints a message.
	WaitUnsaid = 2 * time.Second
	// MaxWaitSeconds is the longest wait for workers, about 30 years.
	MaxWaitSeconds = 1e9
)
