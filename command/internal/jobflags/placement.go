package jobflags

import (
	"context"
	"errors"
	"strconv"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/hostlist"
	"github.com/scagent/scagent/tasks"
)

// Placement says which workers may get a task.
type Placement struct {
	Target tasks.Target
	Local  agentcmd.LocalOptions // selects the pool on a host without an agent

	RunsOnEach bool // every worker in -on gets a task, as with submit
}

// ChooseFlags defines the flags of submit and map that choose among the workers.
func (o *Job) ChooseFlags(f *cmdflag.Set) {
	f.Text(&o.Target.Prefer, "prefer", "prefer workers for which `EXPR` is true or has a larger value")
	f.Hosts(&o.Target.Except, "except", "`NAME,…`: do not run on these workers; an IP address works too, and db1 also excludes db1.example.com (repeatable)")
	f.Add(trustValue{&o.Target}, "trusted", "do not run on hosts that have only a worker token; -trusted=false lets them get -secret-env values and a file on stdin")
	f.Bool(&o.Target.Force, "force", "with -on, also use workers that are marked unavailable")
	f.Duration(&o.RunOptions.WaitWorkers, "wait-workers", "if no worker matches a new task, wait up to `DURATION` for one")
}

// trustValue is the value of -trusted. Setting it to false differs from leaving it out.
type trustValue struct{ target *tasks.Target }

func (trustValue) IsBoolFlag() bool { return true }

func (v trustValue) String() string { return strconv.FormatBool(v.target != nil && v.target.Trusted) }

func (v trustValue) Set(text string) (err error) {
	if v.target.Trusted, err = strconv.ParseBool(text); err != nil {
		return errors.New("expected true or false")
	}
	v.target.SecretsToAnyHost = !v.target.Trusted
	return nil
}

// NeedsMembers reports whether ResolveHosts needs the pool's complete member list.
func (o *Job) NeedsMembers() bool { return o.hostUse(nil).NeedsMembers(&o.Target) }

// ResolveHosts interprets -on and -except, and warns of names that match no member.
func (o *Job) ResolveHosts(ctx context.Context, e *cmdutil.Env, c *client.Client) error {
	return hostlist.Resolve(ctx, c, &o.Target, o.hostUse(e))
}

func (o *Job) hostUse(e *cmdutil.Env) hostlist.Use {
	return hostlist.Use{
		Warn:      func(text string) { o.warnOf(e, text) },
		NeedsEach: o.RunsOnEach,
	}
}
