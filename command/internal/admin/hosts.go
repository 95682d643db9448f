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

// hostOptions are the options of a command that acts on this host by default, and on other hosts
// with -on.
type hostOptions struct {
	cmdutil.Common
	hosts []string
}

func (o *hostOptions) define(f *cmdflag.Set) {
	f.Hosts(&o.hosts, "on", "`NAME,…`: act on these hosts instead of this one. Give names, IDs or patterns, or @FILE to read them from a file (repeatable)")
	o.Common.Define(f)
}

// resolveHosts resolves the values of -on with hostlist.Resolve. It drops the warnings, because the
// agent rejects any name that matches no host.
func resolveHosts(ctx context.Context, cl *client.Client, words []string) ([]string, error) {
	target := tasks.Target{On: words}
	err := hostlist.Resolve(ctx, cl, &target, hostlist.Use{Warn: func(string) {}, NeedsEach: true})
	return target.On, err
}

// change applies c to the hosts selected with -on, and prints the outcome for each. describe
// returns the text for a host on which the change succeeded.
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
