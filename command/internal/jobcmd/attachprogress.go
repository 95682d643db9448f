package jobcmd

import (
	"context"
	"io"
	"time"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// progressEvery is how often attach asks for the progress of its job.
const progressEvery = 500 * time.Millisecond

// showProgress draws the job's progress bar until end is called. If no bar is wanted, it only says
// once why the job hasn't started.
func (a *attachment) showProgress(ctx context.Context) (end func()) {
	e, o := a.env, a.o
	hasTerminal := e.ErrTerminal && e.Getenv("TERM") != "dumb"
	showsByDefault := a.IsList && hasTerminal && !o.Quiet && !o.Flags.IsSet("bar")
	if !o.Bar && !showsByDefault {
		return cmdutil.Background(ctx, func(ctx context.Context) { ExplainWait(ctx, e, a.client, a.id) })
	}

	a.Out.Bar = follow.StartBar(e.Stderr)
	stop := cmdutil.Background(ctx, func(ctx context.Context) {
		for wake.Wait(ctx, time.After(progressEvery)) {
			a.draw(ctx)
		}
	})

	return func() {
		stop()
		a.draw(ctx)
		io.WriteString(e.Stderr, "\n")
		a.Out.Bar = nil // the final bar stays on the screen
	}
}

func (a *attachment) draw(ctx context.Context) {
	run, err := a.client.Run(ctx, a.id)
	if err != nil { // the event stream reports the error
		return
	}

	a.mu.Lock()
	defer a.mu.Unlock()

	if a.Out.Open { // the bar would replace this line
		io.WriteString(a.env.Stderr, "\n")
		a.Out.Open = false
	}

	start, hasRate := run.RateStart()
	a.Out.Bar.SetPaused(!hasRate)
	if hasRate {
		a.Out.Bar.CountFrom(start)
	}

	counts := follow.Counts{
		Ended:     run.Count - run.Queued - run.Running,
		Failed:    run.Failed + run.Lost,
		Cancelled: run.Cancelled,
		Total:     run.Count + run.Unsent,
		Known:     !run.Growing || run.Unsent > 0,
	}
	a.Out.Bar.Draw(counts, render.If(run.Running == 0, printable.Text(cmdmsg.Summary(run.Waits))), a.env.Width)
}

// ExplainWait waits for WaitUnsaid and then, if none of the job's tasks has started, prints the
// reason.
func ExplainWait(ctx context.Context, e *cmdutil.Env, cl *client.Client, id tasks.ID) {
	if !wake.Wait(ctx, time.After(WaitUnsaid)) {
		return
	}

	run, err := cl.Run(ctx, id)
	if err == nil && run.Queued == run.Count && run.Waits != "" {
		e.Status("waiting: %s", printable.Text(run.Waits))
	}
}
