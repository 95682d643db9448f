package admin

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
)

// InviteCommand is "scagent invite".
var InviteCommand = cmdutil.WithAgent(inviteFlags, runInvite)

const (
	poolInterval    = 300 * time.Millisecond
	patientPolls    = 10 // polls before join says what it is waiting for
	maxCodeFromFile = 4 << 10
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
	o.valid = 10 * time.Minute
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
func runInvite(ctx context.Context, e *cmdutil.Env, c *client.Client, o *inviteOptions, operands []string) (int, error) {
	switch {
	case o.list:
		return cmdutil.ExitOK, listInvitations(ctx, e, c, o)
	case o.withdraw:
		return cmdutil.ExitOK, withdrawInvitations(ctx, e, c, o, operands)
	}

	i, err := c.Invite(ctx, o.InviteRequest)
	if err != nil {
		return 0, err
	}

	text := fmt.Sprintf("Run this on the other host within %s:\n  scagent join %s\n", validityText(o.valid), tasks.QuoteWord(i.Code))
	if err := e.Print(o.JSON, i, text); err != nil {
		return 0, err
	}

	if info, err := c.Info(ctx); err == nil { // only needed for the notes
		informOfAccess(e, &info)
		noteUninvited(ctx, e, c, &info)
	}
	return cmdutil.ExitOK, nil
}

// noteUninvited tells the user of an open pool that its other members will need invitations too.
func noteUninvited(ctx context.Context, e *cmdutil.Env, c *client.Client, info *api.Info) {
	members, _ := c.Members(ctx) // after an error, the note is skipped
	isOtherHost := func(m api.Member) bool { return !m.Self && m.Status == "alive" && !m.Temporary }

	if info.Posture != "secured" && slices.ContainsFunc(members, isOtherHost) {
		e.Note("once the first host joins, the pool gets a secret, and its current members need invitations too")
	}
}

// validityText spells out whole minutes up to an hour, as in "10 minutes".
func validityText(d time.Duration) string {
	if d%time.Minute != 0 || d > time.Hour {
		return render.Duration(d)
	}
	n := int(d / time.Minute)
	return fmt.Sprintf("%d %s", n, tasks.Plural(n, "minute", "minutes"))
}

// readCode returns the invitation code that an operand gives: the operand itself, or standard input
// for "-". The input may be the whole "scagent join CODE" command.
func readCode(e *cmdutil.Env, operand string) string {
	if operand != "-" {
		return operand
	}
	b, _ := io.ReadAll(io.LimitReader(e.Stdin, maxCodeFromFile)) // invite.Parse rejects an incomplete code
	return strings.TrimPrefix(strings.TrimSpace(string(b)), "scagent join ")
}
