package command

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/tasks"
)

const (
	poolInterval    = 300 * time.Millisecond
	patientLooks    = 10 // before a message about the cause of the delay
	maxCodeFromFile = 4 << 10
)

// inviteOptions are the options of invite.
type inviteOptions struct {
	common
	api.InviteRequest
	valid    time.Duration
	list     bool
	withdraw bool
}

func inviteFlags(o *inviteOptions, f *flagSet) {
	o.valid, o.Uses = 10*time.Minute, 1
	f.boolean(&o.Worker, "worker", "the other host may run tasks, but not submit any")
	f.duration(&o.valid, "for", "how long the invitation is valid, a `DURATION`")
	f.integer(&o.Uses, "uses", "how many hosts may use it, a `NUMBER`")
	f.boolean(&o.list, "list", "show the open invitations of this host")
	f.boolean(&o.withdraw, "withdraw", "end the invitations with these IDs or CODEs, or else all of this host")
	o.common.define(f)
	f.finish = func(operands []string) error {
		if o.list || o.withdraw {
			return checkListOrWithdraw(o, f, operands)
		}
		if o.Seconds = int(o.valid.Seconds()); o.Uses < 1 || o.Seconds < 1 {
			return fmt.Errorf("-uses is %d and -for is %s; want at least 1 and 1s", o.Uses, shortDuration(o.valid))
		}
		return noOperands(operands)
	}
}

// runInvite makes, lists or withdraws invitations.
func runInvite(ctx context.Context, e *Env, c *client.Client, o *inviteOptions, operands []string) (int, error) {
	switch {
	case o.list:
		return exitOK, listInvitations(ctx, e, c, o)
	case o.withdraw:
		return exitOK, withdrawInvitations(ctx, e, c, o, operands)
	}

	i, err := c.Invite(ctx, o.InviteRequest)
	if err != nil {
		return 0, err
	}
	return exitOK, e.print(o.json, i, fmt.Sprintf("On the other host, within %g minutes:\n  scagent join %s\n", o.valid.Minutes(), tasks.QuoteWord(i.Code)))
}

// readCode returns the code for an operand of join.
func readCode(e *Env, operand string) string {
	if operand != "-" {
		return operand
	}
	b, _ := io.ReadAll(io.LimitReader(e.Stdin, maxCodeFromFile)) // invite.Parse notices what is missing
	return strings.TrimPrefix(strings.TrimSpace(string(b)), "scagent join ")
}

// joinWithoutAgent stores the secret for the next agent.
func joinWithoutAgent(e *Env, o *joinPoolOptions, text string) (int, error) {
	code, badCode := invite.Parse(text)
	file, err := secretPath("", e.Getenv)
	if err := cmp.Or(badCode, err); err != nil {
		return 0, err
	}
	name, _ := os.Hostname() // only for the log of the other host
	pool, err := code.Join(name, file, port.Machine.Dial)
	if err != nil {
		return 0, err
	}
	start := "scagent agent"
	if code.Cluster != "default" {
		start += " -cluster " + tasks.QuoteWord(code.Cluster)
	}
	return exitOK, o.report(e, api.Joined{Joined: 1, Pool: pool}, "the secret of the pool of %s is in %s; no agent runs here yet, start one: %s", clean(pool), file, start)
}

// joinInvited gives a code to the agent, and waits until the agent, which starts again, is in the pool of the invitation.
func joinInvited(ctx context.Context, e *Env, c *client.Client, o *joinPoolOptions, code string) (int, error) {
	pool, err := c.JoinInvited(ctx, code, o.now)
	if err != nil {
		return 0, err
	}
	for look := 0; ; look++ {
		time.Sleep(poolInterval)
		info, _ := c.Info(ctx) // without an answer it is empty
		members, _ := c.Members(ctx)
		members = slices.DeleteFunc(members, func(m api.Member) bool { return m.Status != "alive" })
		if info.Posture == "secured" && len(members) > 1 {
			return exitOK, o.report(e, api.Joined{Joined: 1, Pool: pool}, "%s belongs to the pool of %s now: %d members, all traffic encrypted; only hosts that were invited may run tasks",
				clean(info.Name), clean(pool), len(members))
		}
		if look == patientLooks && !o.quiet {
			e.note("waiting for %s; -now interrupts those of this host, and ^C ends only the waiting", cmp.Or(info.Securing, "running tasks of "+clean(pool)))
		}
	}
}
