package jobcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// CancelCommand is "scagent cancel".
var CancelCommand = cmdutil.WithAgentOfJob(cancelFlags, runCancel)

// cancelOptions are the parsed arguments of cancel.
type cancelOptions struct {
	cmdutil.Common
	all  bool
	mine bool
	kill bool
}

func cancelFlags(o *cancelOptions, f *cmdflag.Set) {
	f.Bool(&o.all, "all", "cancel all jobs that were submitted to this agent; on a terminal, ask for confirmation first")
	f.Bool(&o.mine, "mine", "like -all, but cancel only the jobs that you submitted on this host")
	f.Bool(&o.kill, "kill", "kill running tasks immediately, without their -grace period; their result files are not returned")
	o.Common.Define(f)

	f.Finish = func(operands []string) error {
		if o.all && o.mine {
			return errors.New("-all and -mine can't be used together")
		}
		if !o.all && !o.mine {
			return CheckIDs(operands)
		}
		return cmdflag.NoOperands(operands)
	}
}

// runCancel stops tasks.
func runCancel(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *cancelOptions, ids []string) (int, error) {
	everybody := cl
	if o.mine {
		var err error
		if cl, err = onlyMine(ctx, cl); err != nil {
			return 0, err
		}
	}
	if o.all || o.mine {
		var err error
		if ids, err = openRuns(ctx, e, cl); err != nil {
			return 0, err
		}
	}

	if o.mine {
		noteJobsWithoutOwner(ctx, e, everybody)
	}

	reason, verb := tasks.StopCancel, "cancelled"
	if o.kill {
		reason, verb = tasks.StopKill, "killed"
	}

	c := &cancellation{e: e, client: cl, reason: reason}
	err := c.cancelAll(ctx, ids)
	stopped, running := c.stopped, c.running

	allCancelled := c.status == cmdutil.ExitOK && err == nil
	switch {
	case !o.JSON && allCancelled && stopped == 0:
		e.Status("nothing to cancel: %s", o.whyNothing(len(ids)))
	case o.JSON || allCancelled: // -json reports the count also after an error
		stopping := render.If(running > 0, fmt.Sprintf("; note: %d %s stopping; hint: check the progress with: scagent tasks", running, phrase.Plural(running, "is still", "are still")))
		reportErr := o.Report(e, map[string]int{"stopped": stopped}, "%s %d %s%s", verb, stopped, phrase.Plural(stopped, "task", "tasks"), stopping)
		err = cmp.Or(err, reportErr)
	}

	noteSilentWorkers(e, c.silent)
	return c.status, err
}

// whyNothing returns the reason why no task was stopped.
func (o *cancelOptions) whyNothing(jobs int) string {
	switch {
	case jobs > 0:
		return "all tasks have already finished or been cancelled"
	case o.mine:
		return "you have no unfinished jobs from this host"
	}
	return "there are no unfinished jobs from this host"
}

// noteSilentWorkers warns about the workers that didn't receive the cancellation because they
// aren't responding.
func noteSilentWorkers(e *cmdutil.Env, names []string) {
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		e.Warn("%s isn't responding, so its cancelled tasks may run until it reconnects", printable.Text(name))
	}
}

// openRuns returns the IDs of the unfinished jobs that were submitted on this host. On a terminal,
// it first asks the user to confirm that they should be cancelled.
func openRuns(ctx context.Context, e *cmdutil.Env, cl *client.Client) (ids []string, err error) {
	if k, _ := cl.Keepers(ctx); len(k.Keepers) > 0 && !k.Running { // the next request reports any error
		return nil, fmt.Errorf("nothing was cancelled: %s", k.WhyNoJobs())
	}

	incomplete := false
	runs, err := cl.OnIncomplete(func() { incomplete = true }).Runs(ctx, maxListed)
	if err != nil {
		return nil, err
	}
	if incomplete {
		return nil, errors.New("nothing was cancelled: the keepers didn't respond; hint: try again, or check them with: scagent keep")
	}

	info, err := cl.Info(ctx)
	if err != nil {
		return nil, err
	}
	runs = openFromHost(runs, info.ID)

	open := 0
	for _, r := range runs {
		ids = append(ids, r.Run.String())
		open += r.Queued + r.Running
	}

	if !e.InTerminal || len(runs) == 0 {
		return ids, nil
	}

	others := render.Prefixed(", including jobs owned by ", otherOwners(runs, api.IdentityOf(&info)))
	question := fmt.Sprintf("Cancel %d %s with %d %s%s?", len(runs), phrase.Plural(len(runs), "job", "jobs"), open, phrase.Plural(open, "task", "tasks"), others)
	if confirmed := e.Confirm(question); !confirmed {
		return nil, errors.New("nothing was cancelled")
	}
	return ids, nil
}

// openFromHost filters runs down to the unfinished jobs that were submitted by the node with the
// given ID.
func openFromHost(runs []api.RunSummary, node string) []api.RunSummary {
	return slices.DeleteFunc(runs, func(r api.RunSummary) bool {
		fromOtherHost := r.From != "" && r.From != node
		return r.FinishedAt != nil || fromOtherHost
	})
}
