package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// DataCommand is "scagent data".
var DataCommand = cmdutil.WithAgent(dataFlags, runData)

type dataOptions struct {
	hostOptions
	keys  api.DataChange
	given agentcmd.DataValue // the result of applying the operands to empty data
}

func dataFlags(o *dataOptions, f *cmdflag.Set) {
	f.List(&o.keys.Unset, "unset", "remove `KEY` from the data (repeatable)")
	o.define(f)

	f.Finish = func(operands []string) (err error) {
		if err := o.given.Apply(operands); err != nil {
			return err
		}

		switch {
		case o.given.Replaces && len(o.hosts) > 0:
			return errors.New("can't replace all data with -on; hint: change single keys with KEY=VALUE or -unset KEY")
		case o.given.Replaces && len(o.keys.Unset) > 0:
			o.given.Raw, err = o.keys.Apply(o.given.Raw)
		case !o.given.Replaces && len(operands) > 0:
			if err = json.Unmarshal(o.given.Raw, &o.keys.Set); err == nil {
				_, err = o.keys.Apply(nil)
			}
		}
		return err
	}
}

// runData prints or changes the data of this node, or of the hosts in -on.
func runData(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *dataOptions, operands []string) (int, error) {
	onlyPrints := len(operands) == 0 && len(o.keys.Unset) == 0
	switch {
	case len(o.hosts) > 0 && onlyPrints:
		return cmdutil.ExitOK, printDataOfHosts(ctx, e, cl, o)
	case len(o.hosts) > 0:
		return o.change(ctx, e, cl, api.HostChange{Data: &o.keys}, func(api.HostOutcome) string { return "updated" })
	case o.given.Replaces:
		return cmdutil.ExitOK, cl.SetData(ctx, o.given.Raw)
	case !onlyPrints:
		return cmdutil.ExitOK, cl.ChangeData(ctx, o.keys)
	}

	raw, err := ownData(ctx, cl)
	if err != nil {
		return 0, err
	}
	return cmdutil.ExitOK, e.Write(string(raw) + "\n")
}

// printDataOfHosts prints the data of the hosts selected with -on, as far as this agent knows it.
func printDataOfHosts(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *dataOptions) error {
	names, err := resolveHosts(ctx, cl, o.hosts)
	if err != nil {
		return err
	}
	members, err := cl.Members(ctx)
	if err != nil {
		return err
	}

	members = slices.DeleteFunc(members, func(m api.Member) bool { return m.Status == "left" })
	slices.SortStableFunc(members, func(a, b api.Member) int { return strings.Compare(a.Name, b.Name) })

	var lines string
	byName := map[string]json.RawMessage{}
	for _, name := range names {
		found := false
		for _, m := range members {
			isNamed := m.ID == name || tasks.NameMatches(name, m.Name)
			found = found || isNamed
			if isNamed && byName[m.Name] == nil {
				byName[m.Name] = json.RawMessage(cmp.Or(string(m.Data), "null"))
				lines += printable.Text(m.Name+": "+string(byName[m.Name])) + "\n"
			}
		}
		if !found {
			return fmt.Errorf("no host matches %.80q; hint: list the hosts with: scagent members", name)
		}
	}
	return e.Print(o.JSON, byName, lines)
}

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
