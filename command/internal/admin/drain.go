package admin

import (
	"context"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
)

// DrainCommand is "scagent drain".
var DrainCommand = cmdutil.WithAgent(cmdutil.OnlyCommon(cmdflag.NoOperands), runDrain)

// runDrain makes the agent reject new tasks, and waits for its running ones.
func runDrain(ctx context.Context, _ *cmdutil.Env, cl *client.Client, _ *cmdutil.Common, _ []string) (int, error) {
	return cmdutil.ExitOK, cl.Drain(ctx)
}
