package jobs

import (
	"context"
	"fmt"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/printable"
	"github.com/scagent/scagent/tasks"
)

// IsActiveSchedule reports whether a run is a schedule that was not cancelled.
func IsActiveSchedule(run *api.RunOverview) bool { return run.Schedule != nil && run.Queued > 0 }

// openResults opens the events of a job or, for a schedule, those of its last run. It returns the id that it has opened.
func openResults(ctx context.Context, e *cmdutil.Env, cl *client.Client, id tasks.ID, open func(context.Context, tasks.ID) (*client.Stream, error)) (*client.Stream, tasks.ID, error) {
	stream, err := open(ctx, id)
	if err != nil || !stream.Submitted().Schedule {
		return stream, id, err
	}
	stream.Close()

	last, err := lastRunOf(ctx, e, cl, id)
	if err != nil {
		return nil, id, err
	}
	stream, err = open(ctx, last)
	return stream, last, err
}

// lastRunOf returns the id of the last run of a schedule, and says so. It returns the id of any other job unchanged.
func lastRunOf(ctx context.Context, e *cmdutil.Env, cl *client.Client, id tasks.ID) (tasks.ID, error) {
	run, err := cl.Run(ctx, id)
	if err != nil || run.Schedule == nil {
		return id, err
	}

	last := run.Schedule.LastRun
	switch {
	case last.IsZero() && IsActiveSchedule(&run):
		return id, fmt.Errorf("%s is a schedule that has not run yet (%s); to run it now: scagent retry %s", id.Short(), printable.Text(run.Waits), id)
	case last.IsZero():
		return id, fmt.Errorf("%s is a schedule that was cancelled before its first run, so it has no results", id.Short())
	}

	if _, err := cl.Run(ctx, last); cmdutil.HasCode(err, api.CodeUnknownTask) {
		return id, fmt.Errorf("%s is a schedule, and its agent has removed the last run, %s; to run it now: scagent retry %s", id.Short(), last.Short(), id)
	}
	e.Inform("%s is a schedule; its last run is %s", id.Short(), last.Short())
	return last, nil
}

// noteMissing names the workers that were absent or left out when a run started. s describes that run.
func (w *waiter) noteMissing(ctx context.Context, id tasks.ID, s *api.Submitted) {
	if !s.Several || id != s.Run || len(s.Tasks) == 0 { // only runs of submit for several workers miss any
		return
	}
	run, _ := w.client.Run(ctx, id) // an agent that is gone by now has sent all results

	w.mu.Lock()
	defer w.mu.Unlock()
	for _, m := range run.Missing {
		w.env.InformOf(m.Text)
	}
	if run.LeftOut != "" {
		w.env.InformOf("left out: " + run.LeftOut)
	}
}
