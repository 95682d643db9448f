package jobs

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/message"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/release"
	"github.com/scagent/scagent/tasks/syntax/oldtext"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// IsActiveSchedule reports whether a run is a schedule that was not cancelled.
func IsActiveSchedule(run *api.RunOverview) bool { return run.Schedule != nil && run.Queued > 0 }

// IsListedSchedule reports whether a run of a list is a schedule that keeps its times.
func IsListedSchedule(run *api.RunSummary) bool { return run.Wait != nil && run.Wait.Schedule != nil }

// CheckScheduleIsKnown returns an error for a schedule of an older agent, which names no last run and starts none on
// request. run describes id, and command is for the message.
func CheckScheduleIsKnown(id tasks.ID, run *api.RunOverview, command string) error {
	keptBy := release.Of(release.Peer{NamesOwners: run.Owner != ""})
	isFromOlderAgent := run.Schedule == nil && !keptBy.Has(release.ScheduleRuns)
	isTaskOfMap := id != run.Run && run.Task != nil && run.Task.Input != "" // it does not stand for its schedule
	if isFromOlderAgent && !isTaskOfMap && IsListedSchedule(&run.RunSummary) {
		return cmdutil.OldAgentError{What: command + " of a schedule", Forwarded: true}
	}
	return nil
}

// shortLastRun returns the short id of the last run of a listed schedule, or "".
func shortLastRun(run *api.RunSummary) string {
	if !IsListedSchedule(run) {
		return ""
	}
	if last := run.Wait.Schedule.LastRun; !last.IsZero() {
		return last.Short()
	}
	return oldtext.LastRun(run.Waits)
}

// withListedID returns the Waits of a schedule, with the ShownID of run if that is its last run.
func withListedID(waits string, run *api.RunSummary) string {
	return strings.Replace(waits, run.Run.Short(), run.ShownID().Short(), 1)
}

// nameLastRunsAsListed makes each schedule in a list name its last run by the id in the row of that run.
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

// describeLastRun returns the last run of a schedule. The summary is zero for other jobs, and if that run was removed.
func describeLastRun(ctx context.Context, cl *client.Client, run *api.RunOverview) api.RunSummary {
	if run.Schedule == nil || run.Schedule.LastRun.IsZero() {
		return api.RunSummary{}
	}

	last, _ := cl.Run(ctx, run.Schedule.LastRun) // a status is complete without it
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
		if err := checkUnmarkedSchedule(ctx, cl, id, &s, e.Command); err != nil {
			stream.Close()
			return nil, id, err
		}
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

// checkUnmarkedSchedule is CheckScheduleIsKnown for a stream, in which older agents do not mark a schedule.
func checkUnmarkedSchedule(ctx context.Context, cl *client.Client, id tasks.ID, s *api.Submitted, command string) error {
	if len(s.Tasks) > 1 { // the stream of a schedule names at most one task
		return nil
	}

	run, _ := cl.Run(ctx, id) // the stream reports an agent that is gone
	return CheckScheduleIsKnown(id, &run, command)
}

// lastRunOf returns the id of the last run of a schedule, and says so. It returns the id of any other job unchanged.
func lastRunOf(ctx context.Context, e *cmdutil.Env, cl *client.Client, id tasks.ID) (tasks.ID, error) {
	run, err := cl.Run(ctx, id)
	if err != nil {
		return id, err
	}
	if run.Schedule == nil {
		return id, CheckScheduleIsKnown(id, &run, e.Command)
	}

	last := run.Schedule.LastRun
	switch {
	case last.IsZero() && IsActiveSchedule(&run):
		return id, fmt.Errorf("schedule %s hasn't run yet (%s); hint: run it now with: scagent retry %s", id.Short(), printable.Text(message.Summary(run.Waits)), id)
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

// noteMissing names the workers that were absent or left out when a run started. s describes that run.
func (w *waiter) noteMissing(ctx context.Context, id tasks.ID, s *api.Submitted) {
	if !s.Several || id != s.Run || len(s.Tasks) == 0 { // only runs of submit for several workers miss any
		return
	}
	run, _ := w.client.Run(ctx, id) // an agent that is gone by now has sent all results

	w.mu.Lock()
	defer w.mu.Unlock()
	for _, m := range run.Missing {
		w.env.Messages().Advise(message.Warning, "%s", printable.Text(m.Text))
	}
	if run.LeftOut != "" {
		w.env.Messages().Advise(message.Warning, "skipped some workers: %s", printable.Text(run.LeftOut))
	}
}
