package admin

import (
	"context"
	"fmt"
	"strings"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/jobs"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

const (
	maxCountedJobs = 10_000 // an agent lists no more
	maxNamedJobs   = 5
)

// noteJobsThatStay names the open jobs of this host, which new keepers do not take over.
func noteJobsThatStay(ctx context.Context, e *cmdutil.Env, cl *client.Client) {
	// The keepers are named by now, so an error only costs the message.
	info, err := cl.Info(ctx)
	if err != nil {
		return
	}
	runs, err := cl.Runs(ctx, maxCountedJobs)
	if err != nil {
		return
	}

	var schedules, others []string
	for i := range runs {
		run := &runs[i]
		isOpenHere := run.FinishedAt == nil && strings.HasPrefix(info.ID, run.Run.Owner())
		switch {
		case isOpenHere && jobs.IsListedSchedule(run):
			schedules = append(schedules, run.ShownID().Short())
		case isOpenHere:
			others = append(others, run.ShownID().Short())
		}
	}

	total := len(schedules) + len(others)
	if total == 0 {
		return
	}

	what := render.JoinNonEmpty(" and ", countJobs(schedules, "schedule"), countJobs(others, "unfinished job"))
	e.Note("%s %s on %s and still %s that host; hint: to move a job to the keepers, cancel it and submit it again",
		what, tasks.Plural(total, "stays", "stay"), printable.Text(info.Name), tasks.Plural(total, "needs", "need"))
}

// countJobs returns the number of some jobs and their first ids, or "" if there are none.
func countJobs(ids []string, noun string) string {
	if len(ids) == 0 {
		return ""
	}

	named := strings.Join(ids[:min(len(ids), maxNamedJobs)], " ") + render.If(len(ids) > maxNamedJobs, " …")
	return fmt.Sprintf("%d %s (%s)", len(ids), tasks.Plural(len(ids), noun, noun+"s"), named)
}
