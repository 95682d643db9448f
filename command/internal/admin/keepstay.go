package admin

import (
	"context"
	"fmt"
	"strings"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/jobcmd"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

const (
	maxCountedJobs = 10_000 // the most that an agent will list
	maxNamedJobs   = 5
)

// noteJobsThatStay tells the user which unfinished jobs remain on this host, because new keepers
// don't take over existing jobs.
func noteJobsThatStay(ctx context.Context, e *cmdutil.Env, cl *client.Client) {
	// The keepers have already been chosen, so after an error we just skip the note.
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
		case isOpenHere && jobcmd.IsListedSchedule(run):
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
		what, phrase.Plural(total, "stays", "stay"), printable.Text(info.Name), phrase.Plural(total, "needs", "need"))
}

// countJobs formats the number of jobs and the first few IDs, as in "2 schedules (ID ID)". It
// returns "" if ids is empty.
func countJobs(ids []string, noun string) string {
	if len(ids) == 0 {
		return ""
	}

	named := strings.Join(ids[:min(len(ids), maxNamedJobs)], " ") + render.If(len(ids) > maxNamedJobs, " …")
	return fmt.Sprintf("%d %s (%s)", len(ids), phrase.Plural(len(ids), noun, noun+"s"), named)
}
