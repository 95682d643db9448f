package jobcmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// IsActiveSchedule reports whether a run is a schedule that was not cancelled.
func IsActiveSchedule(run *api.RunOverview) bool { return run.Schedule != nil && run.Queued > 0 }

// IsListedSchedule reports whether a job in a list is a schedule that will still start runs.
func IsListedSchedule(run *api.RunSummary) bool { return run.Wait != nil && run.Wait.Schedule != nil }

// shortLastRun returns the short id of the last run of a listed schedule, or "".
func shortLastRun(run *api.RunSummary) string {
	if !IsListedSchedule(run) {
		return ""
	}
	if last := run.Wait.Schedule.LastRun; !last.IsZero() {
		return last.Short()
	}
	return ""
}

// withListedID edits waits, the Waits text of a schedule, so that it refers to run by the ID that
// users see (its ShownID).
func withListedID(waits string, run *api.RunSummary) string {
	return strings.Replace(waits, run.Run.Short(), run.ShownID().Short(), 1)
}

// nameLastRunsAsListed edits the Waits text of each schedule in runs, so that it refers to the
// schedule's last run by the ID shown in that run's row.
func nameLastRunsAsListed(runs []api.RunSummary) {
	byShortID := map[string]*api.RunSummary{}
	for i := range runs {
		byShortID[runs[i].Run.Short()] = &runs[i]
	}

	for i := range runs {
		schedule := &runs[i]
		last := byShortID[shortLastRun(schedule)]
		if last == nil {
			continue
		}

		schedule.Waits = withListedID(schedule.Waits, last)
		if schedule.Task != nil {
			schedule.Task.Waits = withListedID(schedule.Task.Waits, last)
		}
	}
}

// describeLastRun returns the summary of a schedule's last run. It returns the zero value if run
// isn't a schedule, or if its last run has been removed.
func describeLastRun(ctx context.Context, cl *client.Client, run *api.RunOverview) api.RunSummary {
	if run.Schedule == nil || run.Schedule.LastRun.IsZero() {
		return api.RunSummary{}
	}

	last, _ := cl.Run(ctx, run.Schedule.LastRun) // the status is useful without it
	return last.RunSummary
}

// openResults opens the events of a job or, for a schedule, those of its last run. It returns the id that it has opened.
func openResults(ctx context.Context, e *cmdutil.Env, cl *client.Client, id tasks.ID, open func(context.Context, tasks.ID) (*client.Stream, error)) (*client.Stream, tasks.ID, error) {
	stream, err := open(ctx, id)
	if err != nil {
		return nil, id, err
	}

	s := stream.Submitted()
	if !s.Schedule {
		return stream, id, nil
	}
	stream.Close()

	last, err := lastRunOf(ctx, e, cl, id)
	if err != nil {
		return nil, id, err
	}
	stream, err = open(ctx, last)
	return stream, last, err
}

// lastRunOf returns the ID of the last run if id is a schedule, and prints a note about that. For
// any other job, it returns id unchanged.
func lastRunOf(ctx context.Context, e *cmdutil.Env, cl *client.Client, id tasks.ID) (tasks.ID, error) {
	run, err := cl.Run(ctx, id)
	if err != nil {
		return id, err
	}
	if run.Schedule == nil {
		return id, nil
	}

	last := run.Schedule.LastRun
	switch {
	case last.IsZero() && IsActiveSchedule(&run):
		return id, fmt.Errorf("schedule %s hasn't run yet (%s); hint: run it now with: scagent retry %s", id.Short(), printable.Text(cmdmsg.Summary(run.Waits)), id)
	case last.IsZero():
		return id, fmt.Errorf("schedule %s has no results, because it was cancelled before its first run", id.Short())
	}

	described, err := cl.Run(ctx, last)
	if cmdutil.HasCode(err, api.CodeUnknownTask) {
		return id, fmt.Errorf("the agent no longer has the last run of schedule %s (%s); hint: run it now with: scagent retry %s", id.Short(), last.Short(), id)
	}

	shown := cmp.Or(described.RunSummary.ShownID(), last)
	e.Note("%s is a schedule, so using its last run, %s", id.Short(), shown.Short())
	return last, nil
}

// noteMissing warns about the workers that were absent or skipped when a job started. s describes
// that job.
func (w *waiter) noteMissing(ctx context.Context, id tasks.ID, s *api.Submitted) {
	if !s.Several || id != s.Run || len(s.Tasks) == 0 { // only a submit to several workers can miss any
		return
	}
	run, _ := w.client.Run(ctx, id) // if the agent is gone by now, we already have all results

	w.mu.Lock()
	defer w.mu.Unlock()
	for _, m := range run.Missing {
		w.env.Messages().Advise(cmdmsg.Warning, "%s", printable.Text(m.Text))
	}
	if run.LeftOut != "" {
		w.env.Warn("skipped some workers: %s", printable.Text(run.LeftOut))
	}
}
