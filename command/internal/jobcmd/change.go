package jobcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/command/internal/top"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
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
	f.Add(cmdflag.FuncValue(o.setLimit), "limit", "`NAME=N[/DURATION]`: set a new N for the limit with this NAME and DURATION, which the job must already have. Without an ID, change all your unfinished jobs and schedules that have it")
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
			return errors.New("nothing to change; hint: add -hold, -release, -priority, -j, -limit or -detach before the IDs")
		}
		if err := o.change.Validate(); err != nil {
			return err
		}

		if onlyLimit := o.change == (tasks.Change{Limit: o.change.Limit}); onlyLimit && len(operands) == 0 {
			return nil
		}
		return CheckIDs(operands)
	}
}

// setLimit reads -limit.
func (o *changeOptions) setLimit(text string) error {
	if o.change.Limit != (tasks.Limit{}) || strings.Contains(text, ",") {
		return errors.New("only one limit can be changed at a time; hint: run the command once for each limit")
	}
	return o.change.Limit.UnmarshalText([]byte(text))
}

// runChange changes jobs.
func runChange(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *changeOptions, ids []string) (int, error) {
	if len(ids) == 0 {
		return changeOwnJobs(ctx, e, cl, o)
	}

	return eachID(ctx, e, cl, ToChange, ids, func(id tasks.ID) error {
		job, err := cl.Change(ctx, id, o.change)
		if err != nil {
			return err
		}
		return o.Report(e, &job, "%s: %s", job.ShownID().Short(), top.ChangeText(o.change, &job))
	})
}

// changeOwnJobs changes a limit in all of the user's unfinished jobs that have it.
func changeOwnJobs(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *changeOptions) (int, error) {
	info, err := cl.Info(ctx)
	if err != nil {
		return 0, err
	}

	limit := o.change.Limit
	answer, err := cl.Mine(&info).ChangeLimit(ctx, limit)
	if err != nil {
		return 0, err
	}

	// This is an error because a mistyped name or duration leaves the backlog running at full speed.
	n := answer.Changed
	if n == 0 {
		return 0, fmt.Errorf("none of your unfinished jobs has a limit with the name and duration of %s"+
			"; hint: see a job's limits with: scagent status ID; hint: to change a job from another user or host, give its ID", limit)
	}
	return cmdutil.ExitOK, o.Report(e, &answer, "%d %s the limit %s", n, phrase.Plural(n, "job now has", "jobs now have"), limit)
}

// addSettings adds status fields for whether an unfinished job is held, and for its priority and
// limits. It omits default values.
func addSettings(b *render.Fields, r *api.RunSummary) {
	b.Add("Held", render.If(r.Held, "yes"))
	b.Add("Priority", render.If(r.Priority != 0, fmt.Sprint(r.Priority)))
	b.Add("At once", render.If(r.AtOnce > 0, fmt.Sprint("at most ", r.AtOnce)))
	if r.Limits != nil {
		b.Add("Limits", tasks.FormatLimits(*r.Limits))
	}
}
