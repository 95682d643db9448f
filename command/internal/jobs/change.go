package jobs

import (
	"context"
	"errors"
	"fmt"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/command/internal/top"
	"github.com/scagent/scagent/tasks"
)

// ChangeCommand is "scagent change".
var ChangeCommand = cmdutil.WithAgentOfJob(changeFlags, runChange)

// changeOptions are the parsed arguments of change.
type changeOptions struct {
	cmdutil.Common
	change tasks.Change
}

func changeFlags(o *changeOptions, f *cmdflag.Set) {
	var hold, release bool
	var priority, atOnce int
	f.Bool(&hold, "hold", "stop starting the job's tasks; a held schedule skips any runs that become due")
	f.Bool(&release, "release", "let a held job continue")
	f.Int(&priority, "priority", "set the priority to `N`, from -32768 to 32767, for tasks that have not started; tasks with a higher priority start first")
	f.Int(&atOnce, "j", "run at most `N` tasks at once; 0 removes the limit")
	f.Bool(&o.change.Detach, "detach", "move a foreground job to the background, so that the command that submitted it only watches it. \"scagent change\" returns once the agent has the whole job")
	o.Common.Define(f)

	f.Finish = func(operands []string) error {
		if hold || release {
			o.change.Hold = &hold
		}
		if f.IsSet("priority") {
			o.change.Priority = &priority
		}
		if f.IsSet("j") {
			o.change.AtOnce = &atOnce
		}

		switch {
		case hold && release:
			return errors.New("-hold and -release can't be used together")
		case o.change == tasks.Change{}:
			return errors.New("nothing to change; hint: add -hold, -release, -priority, -j or -detach before the IDs")
		}
		if err := o.change.Validate(); err != nil {
			return err
		}
		return CheckIDs(operands)
	}
}

// runChange changes jobs.
func runChange(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *changeOptions, ids []string) (int, error) {
	return eachID(ctx, e, cl, ToChange, ids, func(id tasks.ID) error {
		job, err := cl.Change(ctx, id, o.change)
		if err != nil {
			return err
		}
		return o.Report(e, &job, "%s: %s", job.ShownID().Short(), top.ChangeText(o.change, &job))
	})
}

// addSettings adds the hold, the priority and the limit of an open run, unless they are the defaults.
func addSettings(b *render.Fields, r *api.RunSummary) {
	b.Add("Held", render.If(r.Held, "yes"))
	b.Add("Priority", render.If(r.Priority != 0, fmt.Sprint(r.Priority)))
	b.Add("At once", render.If(r.AtOnce > 0, fmt.Sprint("at most ", r.AtOnce)))
}
