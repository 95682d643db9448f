package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// AvailableCommand is "scagent available".
var AvailableCommand = cmdutil.WithAgent(availableFlags, runAvailable)

// availableOptions are the parsed arguments of available.
type availableOptions struct {
	hostOptions
	on     bool
	now    bool
	period time.Duration // the value of -for; 0 means indefinitely
}

func availableFlags(o *availableOptions, f *cmdflag.Set) {
	f.Bool(&o.now, "now", "with off, stop running tasks so that they restart elsewhere, and wait until they have stopped")
	f.Duration(&o.period, "for", "with off, become available again after `DURATION`, such as 2h")
	o.define(f)

	f.Finish = func(operands []string) error {
		if len(operands) != 1 || operands[0] != "on" && operands[0] != "off" {
			return errors.New(`expected "on" or "off"` + render.If(len(operands) > 1, "; hint: to change another host, use -on HOST"))
		}
		o.on = operands[0] == "on"

		inRange := o.period > 0 && o.period <= api.MaxUnavailable
		switch {
		case o.on && (o.now || f.IsSet("for")):
			return errors.New("-now and -for can only be used with: scagent available off")
		case f.IsSet("for") && !inRange:
			return fmt.Errorf("invalid -for %s: expected more than 0 and at most %s", render.Duration(o.period), render.Duration(api.MaxUnavailable))
		}
		return nil
	}
}

// runAvailable makes this node's worker, or the hosts in -on, available or unavailable.
func runAvailable(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *availableOptions, _ []string) (int, error) {
	req := api.AvailableRequest{Available: &o.on, Now: o.now, ForSeconds: o.period.Seconds()}
	if o.now {
		req.Spare, _ = opaque.TaskOfCall(e.Getenv("SCAGENT_TASK_ID")) // fails if we aren't running inside a task
	}

	if len(o.hosts) > 0 {
		return o.change(ctx, e, cl, api.HostChange{Available: &req}, describeRemoteAvailability)
	}

	answer, err := cl.ChangeAvailability(ctx, req)
	if err != nil {
		return 0, err
	}

	if !o.now && o.period == 0 {
		return cmdutil.ExitOK, nil
	}

	describeAvailability(e, &answer)
	if o.now {
		if err := awaitStopped(ctx, cl); err != nil {
			return 0, err
		}
	}
	if o.JSON {
		return cmdutil.ExitOK, e.WriteJSON(answer)
	}
	return cmdutil.ExitOK, nil
}

// describeAvailability tells the user when the worker will accept tasks again, and what happens to
// its running tasks.
func describeAvailability(e *cmdutil.Env, a *api.Availability) {
	if !a.Until.IsZero() {
		e.Status("this worker will accept tasks again at %s", a.Until.Local().Format(returnLayout))
	}
	if n := a.Stopping; n > 0 {
		e.Status("stopping %d %s", n, phrase.Plural(n, "task", "tasks"))
	}
	if n := a.AtMostOnce; n > 0 {
		e.Warn("%d %s will fail, because -attempts 1 doesn't allow a restart", n, phrase.Plural(n, "task", "tasks"))
	}
}

func describeRemoteAvailability(host api.HostOutcome) string {
	a := cmp.Or(host.Availability, &api.Availability{})
	if a.Available {
		return "available"
	}

	text := "unavailable" + render.If(!a.Until.IsZero(), " until "+a.Until.Local().Format(returnLayout))
	if n := a.Stopping; n > 0 {
		text += fmt.Sprintf(", stopped %d %s", n, phrase.Plural(n, "task", "tasks"))
	}
	if n := a.AtMostOnce; n > 0 {
		text += fmt.Sprintf(" (%d failed, because -attempts 1 doesn't allow a restart)", n)
	}
	return text
}

const returnLayout = "2006-01-02 15:04:05 MST"

// stopPoll is how often awaitStopped asks the agent whether the tasks have stopped.
const stopPoll = 100 * time.Millisecond

// awaitStopped waits until every task that is being stopped on the agent's host has ended.
func awaitStopped(ctx context.Context, cl *client.Client) error {
	for {
		list, err := cl.TasksHere(ctx)
		if err != nil {
			return fmt.Errorf("can't wait for the tasks to stop: %w", err)
		}
		if !slices.ContainsFunc(list, func(t api.HostTask) bool { return t.Stopping }) {
			return nil
		}
		time.Sleep(stopPoll)
	}
}
