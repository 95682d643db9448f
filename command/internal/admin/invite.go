package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// InviteCommand is "scagent invite".
var InviteCommand = cmdutil.WithOptions(inviteFlags, runInvite)

const (
	maxCodeFromFile = 4 << 10

	// lingerTime is how long a temporary agent stays after its last guest, so that the guest can meet it,
	// or ask again after a broken connection.
	lingerTime = 3 * time.Second
)

// inviteOptions are the options of invite.
type inviteOptions struct {
	cmdutil.Common
	api.InviteRequest
	valid    time.Duration
	list     bool
	withdraw bool
}

func inviteFlags(o *inviteOptions, f *cmdflag.Set) {
	o.valid = agentcmd.InviteTime
	o.Uses = 1

	f.Bool(&o.Worker, "worker", "let the other host run tasks, but not submit any")
	f.Duration(&o.valid, "for", "keep the invitation valid for `DURATION`")
	f.Int(&o.Uses, "uses", "let up to `NUMBER` hosts use the invitation")
	f.Bool(&o.list, "list", "list this host's invitations and who has used them, apart from expired and withdrawn ones")
	f.Bool(&o.withdraw, "withdraw", "withdraw the invitations whose IDs or CODEs you give, or all of this host's invitations if you give none")
	o.Common.Define(f)

	f.Finish = func(operands []string) error {
		if o.list || o.withdraw {
			return checkListOrWithdraw(o, f, operands)
		}

		o.Seconds = int(o.valid.Seconds())
		if o.Uses < 1 {
			return fmt.Errorf("invalid -uses %d: expected at least 1", o.Uses)
		}
		if o.Seconds < 1 {
			return fmt.Errorf("invalid -for %s: expected at least 1s", render.Duration(o.valid))
		}
		return cmdflag.NoOperands(operands)
	}
}

// runInvite makes, lists or withdraws invitations.
func runInvite(e *cmdutil.Env, o *inviteOptions, operands []string) (int, error) {
	ctx, stop := e.Interruptible(context.Background())
	defer stop()

	c, err := e.Connect(&o.Common)
	if !o.list && !o.withdraw && e.MayStart(&o.Common, err) {
		return cmdutil.ExitOK, inviteWithoutAgent(ctx, e, o)
	}
	if err != nil {
		return 0, err
	}
	defer c.Close()

	switch {
	case o.list:
		return cmdutil.ExitOK, listInvitations(ctx, e, c, o)
	case o.withdraw:
		return cmdutil.ExitOK, withdrawInvitations(ctx, e, c, o, operands)
	}

	if err := printInvitation(ctx, e, c, o); err != nil {
		return 0, err
	}
	informOfAccess(ctx, e, c)
	return cmdutil.ExitOK, nil
}

// printInvitation creates an invitation, and prints the command for the other host.
func printInvitation(ctx context.Context, e *cmdutil.Env, c *client.Client, o *inviteOptions) error {
	info, err := c.Info(ctx)
	if err != nil {
		return err
	}
	i, err := c.Invite(ctx, o.InviteRequest)
	if err != nil {
		return err
	}

	text := fmt.Sprintf("Run this on the other host within %s:\n  scagent join %s\n", validityText(o.valid), tasks.QuoteWord(i.Code))
	if e.Terminal && i.ShortCode != "" {
		where := "the other host"
		if o.Uses > 1 {
			where = fmt.Sprintf("up to %d hosts", o.Uses)
		}

		line := agentcmd.AgentLine(i.ShortCode, &info, false)
		_, join, hasJoin := strings.Cut(line, " -join ")
		text = fmt.Sprintf("Run this on %s within %s:\n  %s\n", where, validityText(o.valid), line) +
			fmt.Sprintf("Where an agent or a program is already running:\n  scagent join -code %s%s\n", i.ShortCode, render.Prefixed(" -join ", join))
		if !hasJoin {
			text += fmt.Sprintf("From another network, add -join with this host's name or address, as in: -join %s\n", tasks.QuoteWord(info.Addr))
		}
	}
	return e.Print(o.JSON, i, text)
}

// inviteWithoutAgent serves an invitation from a temporary agent, until it is used up or expires.
func inviteWithoutAgent(ctx context.Context, e *cmdutil.Env, o *inviteOptions) error {
	start := agentcmd.LocalStart{LocalOptions: agentcmd.LocalOptions{Cluster: e.Getenv("SCAGENT_CLUSTER")}, Invites: true}
	c, leave, err := agentcmd.StartLocal(ctx, e, &start)
	if err != nil {
		return err
	}
	defer leave()

	if err := printInvitation(ctx, e, c, o); err != nil {
		return err
	}
	e.Status("no agent is running on this host, so this command waits until the invitation has been used")

	for used := 0; used < o.Uses; {
		if !wake.Wait(ctx, time.After(poolInterval)) {
			return context.Cause(ctx)
		}

		open, err := c.Invitations(ctx)
		switch {
		case err != nil:
			return err
		case len(open) == 0 && used == 0:
			return errors.New("the invitation has expired unused; hint: run the command again, with -for for more time")
		case len(open) == 0:
			e.Status("the invitation has expired after %d of %d uses", used, o.Uses)
			return nil
		}

		for _, host := range open[0].Hosts[used:] {
			e.Status("%s has joined", printable.Text(host))
		}
		used = len(open[0].Hosts)
	}

	wake.Wait(ctx, time.After(lingerTime))
	return nil
}

// validityText spells out whole minutes up to an hour, as in "10 minutes".
func validityText(d time.Duration) string {
	if d%time.Minute != 0 || d > time.Hour {
		return render.Duration(d)
	}
	n := int(d / time.Minute)
	return fmt.Sprintf("%d %s", n, phrase.Plural(n, "minute", "minutes"))
}

// readCode returns the invitation code that an operand gives: the operand itself, or standard input
// for "-". The input may be the whole command that "scagent invite" has printed.
func readCode(e *cmdutil.Env, operand string) string {
	if operand != "-" {
		return operand
	}
	b, _ := io.ReadAll(io.LimitReader(e.Stdin, maxCodeFromFile)) // invite.Parse rejects an incomplete code
	return agentcmd.CodeIn(string(b))
}
