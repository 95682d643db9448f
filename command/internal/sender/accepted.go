package sender

import (
	"cmp"
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// NoteAccepted says if workers are left out of a job, if no worker matches it, or if an earlier job stands for it.
func NoteAccepted(e *cmdutil.Env, s *api.Submitted, mayBeReused bool) {
	if s.LeftOut != "" {
		e.Inform("left out: %s", printable.Text(s.LeftOut))
	}

	switch why := printable.Text(s.Unmatched); {
	case why == "":
	case mayBeReused:
		e.Inform("%s; the job is accepted, and needs a worker unless it is reused", why)
	default:
		e.Inform("waiting: %s; the job is accepted, and waits for a worker; to drop it: scagent cancel %s", why, IDOf(s).Short())
	}

	if s.Duplicate {
		e.Inform("nothing was submitted: %s has the same -key", IDOf(s).Short())
	}
}

// IDOf returns the id by which users know a job: that of its run, or of its only task.
func IDOf(s *api.Submitted) tasks.ID {
	if !s.Several && len(s.Tasks) == 1 {
		return s.Tasks[0].ID
	}
	return s.Run
}

// PrintSubmitted prints the id of a detached job, and says which host must stay on unless the keepers have the job.
func PrintSubmitted(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *cmdutil.Common, run *api.Submitted, savesCheckpoints bool) error {
	if err := e.Print(o.JSON, run, IDOf(run).String()+"\n"); err != nil {
		return err
	}

	if run.Duplicate {
		if _, err := cl.Run(ctx, IDOf(run)); cmdutil.HasCode(err, api.CodeUnknownTask) {
			e.Inform("that job has succeeded, and was removed since; to run it again, give another -key")
			return nil
		}
	}

	keepersHaveJob := run.From != ""
	if keepersHaveJob || o.Quiet {
		return nil
	}

	until := "all its tasks have started"
	if savesCheckpoints {
		until = "the job ends, to receive its checkpoints"
	}

	info, _ := cl.Info(ctx) // the job is accepted all the same
	e.Note("%s keeps the job and must stay on until %s; other hosts can keep jobs, see: scagent keep -h", cmp.Or(printable.Text(info.Name), "this host"), until)
	if run.OlderWorkers != "" {
		e.Note("older workers stop the tasks when that host has been away for 10 minutes; upgrade %s", printable.Text(run.OlderWorkers))
	}
	return nil
}
