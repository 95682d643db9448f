package admin

import (
	"context"
	"fmt"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// DrainCommand is "scagent drain".
var DrainCommand = cmdutil.WithAgent(drainFlags, runDrain)

func drainFlags(o *hostOptions, f *cmdflag.Set) {
	o.define(f)
	f.Finish = func(operands []string) error {
		if len(operands) > 0 {
			return fmt.Errorf("unexpected argument %q; hint: to drain another host, use -on HOST", phrase.Shorten(operands[0], 80))
		}
		return nil
	}
}

// runDrain makes the agent reject new tasks, and waits for its running ones.
func runDrain(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *hostOptions, _ []string) (int, error) {
	if len(o.hosts) > 0 {
		return o.change(ctx, e, cl, api.HostChange{Drain: true}, func(api.HostOutcome) string { return "drained" })
	}
	return cmdutil.ExitOK, cl.Drain(ctx)
}
