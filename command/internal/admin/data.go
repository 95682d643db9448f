package admin

import (
	"context"
	"encoding/json"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdutil"
)

// DataCommand is "scagent data".
var DataCommand = cmdutil.WithAgent(cmdutil.OnlyCommon(checkData), runData)

// runData prints or changes the data of this node.
func runData(ctx context.Context, e *cmdutil.Env, cl *client.Client, _ *cmdutil.Common, changes []string) (int, error) {
	raw, err := ownData(ctx, cl)
	if err != nil {
		return 0, err
	}

	if len(changes) == 0 {
		return cmdutil.ExitOK, e.Write(string(raw) + "\n")
	}

	d := &agentcmd.DataValue{Raw: raw}
	if err := d.Apply(changes); err != nil {
		return 0, err
	}
	return cmdutil.ExitOK, cl.SetData(ctx, d.Raw)
}

// checkData checks the changes by applying them to an empty object.
func checkData(changes []string) error { return (&agentcmd.DataValue{}).Apply(changes) }

func ownData(ctx context.Context, cl *client.Client) (json.RawMessage, error) {
	members, err := cl.Members(ctx)
	if err != nil {
		return nil, err
	}

	for _, m := range members {
		if m.Self && len(m.Data) > 0 {
			return m.Data, nil
		}
	}
	return json.RawMessage("null"), nil
}
