package admin

import (
	"context"
	"errors"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// ForceLeaveCommand is "scagent force-leave".
var ForceLeaveCommand = cmdutil.WithAgent(cmdutil.OnlyCommon(checkMember), runForceLeave)

func checkMember(operands []string) error {
	if len(operands) != 1 || operands[0] == "" {
		return errors.New("expected the name or ID of one member")
	}
	return nil
}

// runForceLeave removes a failed member from the list of members.
func runForceLeave(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *cmdutil.Common, operands []string) (int, error) {
	m, err := cl.ForceLeave(ctx, operands[0])
	if err != nil {
		return 0, err
	}
	return cmdutil.ExitOK, o.Report(e, m, "removed %s (%s) from the member list", printable.Text(m.Name), m.ID)
}
