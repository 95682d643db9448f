package admin

import (
	"context"
	"errors"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdutil"
)

// AvailableCommand is "scagent available".
var AvailableCommand = cmdutil.WithAgent(cmdutil.OnlyCommon(checkOnOff), runAvailable)

func checkOnOff(operands []string) error {
	if len(operands) != 1 || operands[0] != "on" && operands[0] != "off" {
		return errors.New("want on or off")
	}
	return nil
}

// runAvailable sets this node's worker available or unavailable.
func runAvailable(ctx context.Context, _ *cmdutil.Env, cl *client.Client, _ *cmdutil.Common, operands []string) (int, error) {
	return cmdutil.ExitOK, cl.SetAvailable(ctx, operands[0] == "on")
}
