package admin

import (
	"context"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
)

// LeaveCommand is "scagent leave".
var LeaveCommand = cmdutil.WithAgent(cmdutil.OnlyCommon(cmdflag.NoOperands), runLeave)

// runLeave makes the agent leave the pool and end.
func runLeave(ctx context.Context, _ *cmdutil.Env, cl *client.Client, _ *cmdutil.Common, _ []string) (int, error) {
	return cmdutil.ExitOK, cl.Leave(ctx)
}
