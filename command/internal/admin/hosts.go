package admin

import (
	"context"
	"errors"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/hostlist"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// hostOptions are the options of a command that acts on this host, or with -on on others.
type hostOptions struct {
	cmdutil.Common
	hosts []string
}

func (o *hostOptions) define(f *cmdflag.Set) {
	f.Hosts(&o.hosts, "on", "`NAME,…`: act on these hosts instead of this one. Give names, IDs or patterns, or @FILE to read them from a file (repeatable)")
	o.Common.Define(f)
}

// resolveHosts interprets the words of -on. It does not warn, because the agent rejects any name that matches no host.
func resolveHosts(ctx context.Context, cl *client.Client, words []string) ([]string, error) {
	target := tasks.Target{On: words}
	err := hostlist.Resolve(ctx, cl, &target, hostlist.Use{Warn: func(string) {}, NeedsEach: true})
	return target.On, err
}

// change applies a change to the hosts of -on, and prints the outcome of each. describe returns the text for a success.
func (o *hostOptions) change(ctx context.Context, e *cmdutil.Env, cl *client.Client, c api.HostChange, describe func(api.HostOutcome) string) (int, error) {
	names, err := resolveHosts(ctx, cl, o.hosts)
	if err != nil {
		return 0, err
	}

	outcomes, err := cl.ChangeHosts(ctx, api.HostsRequest{On: names, Change: c})
	if err != nil {
		return 0, err
	}

	var successes string
	for _, host := range outcomes {
		if host.Error == "" && !o.Quiet {
			successes += printable.Text(host.Name) + ": " + describe(host) + "\n"
		}
	}
	if err := e.Print(o.JSON, outcomes, successes); err != nil {
		return 0, err
	}

	status := cmdutil.ExitOK
	for _, host := range outcomes {
		if host.Error != "" {
			status = e.Fail(errors.New(printable.Text(host.Name + ": " + host.Error)))
		}
	}
	return status, nil
}
