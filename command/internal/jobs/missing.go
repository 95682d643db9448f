package jobs

import (
	"context"
	"fmt"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
)

// missingResults says how much an unfinished job with several tasks lacks, and how to get it. It returns "" for other jobs.
func missingResults(id tasks.ID, job *api.RunSummary) string {
	open := job.Queued + job.Running
	notRun := job.Cancelled + job.Lost + job.Unsent
	total := job.Count + job.Unsent

	switch {
	case !job.Several || id != job.Run || job.Found:
		return ""
	case job.Growing:
		return fmt.Sprintf("%d of %d results so far are missing, and the job still gets inputs; to follow it: scagent attach %s", open+notRun, total, id.Short())
	case open > 0:
		return fmt.Sprintf("%d of %d results are missing, because tasks had not ended; to follow them: scagent attach %s", open+notRun, total, id.Short())
	case notRun > 0:
		return fmt.Sprintf("%d of %d results are missing, because tasks were cancelled, lost or never sent; for the rest: scagent retry %s", notRun, total, id.Short())
	case job.Interrupted:
		return fmt.Sprintf("%s was interrupted after %d %s, so later ones are missing; run map for the rest", id.Short(), total, tasks.Plural(total, "input", "inputs"))
	}
	return ""
}

// checkResultsAreKept returns an error if a command has read fewer results than a list has successes. That happens with -pipe, whose
// results are not stored.
func checkResultsAreKept(job *api.RunSummary, read int) error {
	if read >= job.Done {
		return nil
	}
	return fmt.Errorf("the agent has not kept the results of %d of the %d successful tasks; use what their command has written, or run the job again", job.Done-read, job.Done)
}

// FilesGoneError is the error for a number of tasks whose files the agent lacks.
func FilesGoneError(count int) error {
	return fmt.Errorf("the agent no longer has the files of %d %s; unless they were fetched before, submit these tasks again", count, tasks.Plural(count, "task", "tasks"))
}

// ExplainRemoval adds to an error about missing results, which may be nil, when and why the agent has removed them.
func ExplainRemoval(ctx context.Context, cl *client.Client, id tasks.ID, missing error) error {
	if missing == nil {
		return nil
	}

	job, _ := cl.Run(ctx, id) // after an error, the first one is all that is known
	if job.Removed == nil {
		return missing
	}
	return fmt.Errorf("%w (removed %s)", missing, job.Removed)
}

func addRemoval(b *render.Fields, job *api.RunOverview) {
	if job.Removed != nil {
		b.Add("Removed", "files or output, "+job.Removed.String())
	}
}
