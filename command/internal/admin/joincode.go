package admin

import (
	"context"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/once"
	"github.com/scagent/scagent/membership/beacon"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

const (
	poolInterval = 300 * time.Millisecond
	patientPolls = 10 // polls before join says what it is waiting for
)

// accessOfNextAgent tells the user what tasks will be able to read on this host. It is printed
// instead of Info.TaskAccess when no agent is running yet.
const accessOfNextAgent = `tasks will be able to read every file on this host that the agent's user can, such as ~/.ssh; hint: ` +
	`to confine them to images (Linux only), put {"images": "require"} in a file and use -policy FILE`

// informOfAccess prints a note on what tasks can read on this host, if the agent runs any.
// The user sees it once for each agent, and again if the access changes.
func informOfAccess(ctx context.Context, e *cmdutil.Env, c *client.Client) {
	info, _ := c.Info(ctx) // an error only costs the note
	if info.TaskAccess == "" || e.Quiet {
		return
	}

	if once.IsNew(e, "task access", info.ID, info.TaskAccess) {
		e.NoteOf(info.TaskAccess)
	}
}

// joinWithCode redeems a short code or a long invitation, through this host's agent if there is one.
func joinWithCode(e *cmdutil.Env, o *joinPoolOptions, code string) error {
	if len(o.addrs) > 0 {
		code = strings.TrimSpace(code) + "@" + strings.Join(o.addrs, ",")
	}
	typed, err := invite.ParseTyped(code)
	if err != nil {
		return err
	}

	ctx := context.Background()
	c, err := e.Connect(&o.Common)
	if e.MayStart(&o.Common, err) {
		return joinWithoutAgent(ctx, e, o, typed)
	}
	if err != nil {
		return err
	}
	defer c.Close()

	before, err := c.Info(ctx)
	if err != nil {
		return err
	}
	pool, err := c.JoinInvited(ctx, code, o.now)
	if err != nil {
		return err
	}

	if typed.Long != nil && typed.Long.Worker {
		awaitRestart(ctx, e, c, &before, typed.Long.Node)
	}

	err = o.Report(e, api.Joined{Joined: 1, Pool: pool}, "%s", agentcmd.AwaitJoined(ctx, c, pool))
	informOfAccess(ctx, e, c)
	return err
}

// awaitRestart waits until an agent that has got a worker token has restarted with it, which it does
// after its running tasks. An agent that knows the inviter has had that token before.
func awaitRestart(ctx context.Context, e *cmdutil.Env, c *client.Client, before *api.Info, inviter string) {
	for poll := 0; ; poll++ {
		info, err := c.Info(ctx)
		members, _ := c.Members(ctx) // empty while the agent doesn't answer
		hasRestarted := err == nil && !info.StartedAt.Equal(before.StartedAt)
		if hasRestarted || slices.ContainsFunc(members, func(m api.Member) bool { return m.ID == inviter }) {
			return
		}

		if poll == patientPolls {
			e.Status("waiting for this host's tasks, before the agent restarts as a worker; note: Ctrl-C stops the wait, but not the join" +
				"; hint: to interrupt the tasks, run the command again with -now")
		}
		time.Sleep(poolInterval)
	}
}

// joinWithoutAgent redeems a code on a host where no agent is running. It saves the pool's secret,
// and tells the user how to start an agent.
func joinWithoutAgent(ctx context.Context, e *cmdutil.Env, o *joinPoolOptions, typed invite.Typed) error {
	source := secret.SourceOf("", e.Getenv)
	file, err := source.Destination()
	if err != nil {
		return err
	}

	guest := invite.Guest{File: file, Dial: port.Machine.Dial, IsUnasked: !o.isOperand || typed.Long == nil, LAN: beacon.Multicast()}
	guest.Name, _ = os.Hostname() // only shown in the inviting host's log and list of invitations

	isShared := secret.CheckReplaceable(file) != nil
	switch {
	case isShared && !guest.HasUsed(typed):
		return invite.AlreadyShared(file)
	case !isShared && source.HasKeepers(file):
		return invite.ErrKeeper
	}

	code, err := guest.Find(ctx, typed)
	if err != nil {
		return err
	}
	pool, err := guest.Join(ctx, code)
	if err != nil {
		return err
	}

	start := "scagent agent" + secretFileFlag(e, file) + agentcmd.ClusterFlag(code.Cluster)
	err = o.Report(e, api.Joined{Joined: 1, Pool: pool}, "saved the secret of %s's pool in %s; hint: to finish joining, start your program, or an agent with: %s",
		printable.Text(pool), file, start)
	e.Note("%s", accessOfNextAgent)
	return err
}
