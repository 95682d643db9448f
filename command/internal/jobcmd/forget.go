package jobcmd

import (
	"context"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
)

// ForgetCommand is "scagent forget".
var ForgetCommand = cmdutil.WithAgentOfJob(forgetFlags, runForget)

type forgetOptions struct {
	cmdutil.Common
	force bool
}

func forgetFlags(o *forgetOptions, f *cmdflag.Set) {
	f.Bool(&o.force, "force", "also delete other users' jobs, and results that nobody has read")
	o.Common.Define(f)
	f.Finish = CheckIDs
}

func runForget(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *forgetOptions, ids []string) (int, error) {
	mine, err := onlyMine(ctx, cl)
	if err != nil {
		return 0, err
	}

	return eachID(ctx, e, cl, ToRead, ids, func(id tasks.ID) error {
		job, err := mine.Forget(ctx, id, o.force)
		if err != nil {
			return err
		}
		return o.Report(e, &job, "deleted job %s", id.Short())
	})
}
