package jobcmd

import (
	"context"
	"fmt"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// missingResults returns a warning that says how many results of a multi-task job are missing, and
// how to get them. It returns "" if none is missing, if the job has halted after enough successes,
// or if id isn't a multi-task job.
func missingResults(id tasks.ID, job *api.RunSummary) string {
	open := job.Queued + job.Running
	notRun := job.Cancelled + job.Lost + job.Unsent
	total := job.Count + job.Unsent
	results := phrase.Plural(total, "result", "results")

	switch {
	case !job.Several || id != job.Run || job.Found:
		return ""
	case job.Growing:
		return fmt.Sprintf("missing %d of %d %s so far, and the job is still receiving inputs; hint: follow it with: scagent attach %s", open+notRun, total, results, id.Short())
	case open > 0:
		return fmt.Sprintf("missing %d of %d %s, because the job hasn't finished; hint: follow it with: scagent attach %s", open+notRun, total, results, id.Short())
	case notRun > 0:
		return fmt.Sprintf("missing %d of %d %s, because tasks were cancelled, lost or never submitted; hint: run them with: scagent retry %s", notRun, total, results, id.Short())
	case job.Interrupted:
		return fmt.Sprintf("job %s was interrupted after %d %s, so later results are missing; hint: run scagent map on the remaining inputs", id.Short(), total, phrase.Plural(total, "input", "inputs"))
	}
	return ""
}

// checkResultsAreKept returns an error if the command has read fewer results than the job has
// successful tasks. That happens with map -pipe, whose results are not stored.
func checkResultsAreKept(job *api.RunSummary, read int) error {
	if read >= job.Done {
		return nil
	}
	return fmt.Errorf("the agent didn't keep the results of %d of %d successful %s; hint: use the output that the original command wrote, or rerun the job",
		job.Done-read, job.Done, phrase.Plural(job.Done, "task", "tasks"))
}

// FilesGoneError returns the error for count tasks whose result files the agent no longer has.
func FilesGoneError(count int) error {
	return fmt.Errorf("the agent no longer has the files of %d %s; hint: unless you already downloaded them, submit the %[2]s again", count, phrase.Plural(count, "task", "tasks"))
}

// ExplainRemoval adds a note to missing, an error about missing results, that says when and why the
// agent removed them. It returns nil if missing is nil.
func ExplainRemoval(ctx context.Context, cl *client.Client, id tasks.ID, missing error) error {
	if missing == nil {
		return nil
	}

	job, _ := cl.Run(ctx, id) // if this fails, missing is returned as it is
	if job.Removed == nil {
		return missing
	}
	return notedError{missing, "the job's files or output were removed " + job.Removed.String()}
}

// notedError adds a note to an error, before any hints.
type notedError struct {
	err  error
	note string
}

func (e notedError) Error() string {
	text := e.err.Error()
	summary := cmdmsg.Summary(text)
	return summary + "; note: " + e.note + text[len(summary):]
}

func (e notedError) Unwrap() error { return e.err }

func addRemoval(b *render.Fields, job *api.RunOverview) {
	if job.Removed != nil {
		b.Add("Removed", "files or output, "+job.Removed.String())
	}
}
