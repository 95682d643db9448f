package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// JoinCommand is "scagent join".
var JoinCommand = cmdutil.WithOptions(joinFlags, runJoin)

// accessOfNextAgent tells the user what tasks will be able to read on this host. It is printed
// instead of Info.TaskAccess when no agent is running yet.
const accessOfNextAgent = `tasks will be able to read every file on this host that the agent's user can, such as ~/.ssh; hint: ` +
	`to confine them to images (Linux only), put {"images": "require"} in a file and use -policy FILE`

// informOfAccess prints a note on what tasks can read on this host. It prints nothing if the agent
// runs no tasks, or is too old to report it.
func informOfAccess(e *cmdutil.Env, info *api.Info) {
	if info.TaskAccess != "" {
		e.NoteOf(info.TaskAccess)
	}
}

// joinWithoutAgent redeems an invitation on a host where no agent is running. It saves the pool's
// secret, and tells the user how to start an agent.
func joinWithoutAgent(e *cmdutil.Env, o *joinPoolOptions, text string) (int, error) {
	code, badCode := invite.Parse(text)
	file, err := secretPath("", e.Getenv)
	if err := cmp.Or(badCode, err); err != nil {
		return 0, err
	}

	name, _ := os.Hostname() // only shown in the inviting host's log and list of invitations
	pool, err := code.Join(name, file, port.Machine.Dial)
	if err != nil {
		return 0, err
	}

	start := "scagent agent" + secretFileFlag(e, file)
	if code.Cluster != "default" {
		start += " -cluster " + tasks.QuoteWord(code.Cluster)
	}

	err = o.Report(e, api.Joined{Joined: 1, Pool: pool}, "saved the secret of %s's pool in %s; hint: to finish joining, start an agent with: %s", printable.Text(pool), file, start)
	e.Note("%s", accessOfNextAgent)
	return cmdutil.ExitOK, err
}

// joinInvited passes an invitation code to the running agent, and waits until the agent has
// restarted and joined the inviting pool.
func joinInvited(ctx context.Context, e *cmdutil.Env, c *client.Client, o *joinPoolOptions, code string) (int, error) {
	pool, err := c.JoinInvited(ctx, code, o.now)
	if err != nil {
		return 0, err
	}

	for poll := 0; ; poll++ {
		time.Sleep(poolInterval)
		info, _ := c.Info(ctx) // empty while the agent doesn't answer
		members, _ := c.Members(ctx)
		members = slices.DeleteFunc(members, func(m api.Member) bool { return m.Status != "alive" })

		if info.Posture == "secured" && len(members) > 1 {
			err := o.Report(e, api.Joined{Joined: 1, Pool: pool}, "%s joined %s's pool (%d members); note: all traffic is encrypted, and only invited hosts can run tasks",
				printable.Text(info.Name), printable.Text(pool), len(members))
			informOfAccess(e, &info)
			return cmdutil.ExitOK, err
		}

		if poll == patientPolls && !o.Quiet {
			e.Status("waiting for %s; note: Ctrl-C stops the wait, but not the join; hint: to interrupt this host's tasks, add -now", cmp.Or(info.Securing, "running tasks on "+printable.Text(pool)))
		}
	}
}

// joinPoolOptions are the options of join.
type joinPoolOptions struct {
	cmdutil.Common
	now     bool
	invited bool // the operand is an invitation, or - for one on standard input
}

func joinFlags(o *joinPoolOptions, f *cmdflag.Set) {
	f.Bool(&o.now, "now", "with a CODE, interrupt running tasks instead of waiting for them")
	o.Common.Define(f)
	f.Finish = func(operands []string) error {
		o.invited = slices.ContainsFunc(operands, func(s string) bool { return s == "-" || invite.IsCode(s) })
		switch {
		case o.invited && len(operands) > 1:
			return errors.New("too many arguments: expected only the invitation")
		case o.now && !o.invited:
			return errors.New("-now can only be used with an invitation; hint: create one on a host in the pool with: scagent invite")
		case len(operands) == 0:
			return errors.New("missing address or invitation")
		}
		return nil
	}
}

// runJoin makes the agent join a pool.
func runJoin(e *cmdutil.Env, o *joinPoolOptions, addrs []string) (int, error) {
	cl, err := e.Connect(&o.Common)
	if o.invited && e.MayStart(&o.Common, err) {
		return joinWithoutAgent(e, o, readCode(e, addrs[0]))
	}
	if err != nil {
		return 0, err
	}
	defer cl.Close()

	if o.invited {
		return joinInvited(context.Background(), e, cl, o, readCode(e, addrs[0]))
	}

	n, err := cl.Join(context.Background(), addrs...)
	if err == nil && n == 0 {
		err = fmt.Errorf("no agent responded at %s", strings.Join(addrs, ", "))
	}
	if err != nil {
		return 0, err
	}

	err = o.Report(e, map[string]int{"joined": n}, "joined the pool through %d of %d %s", n, len(addrs), tasks.Plural(len(addrs), "address", "addresses"))
	if info, err := cl.Info(context.Background()); err == nil { // only needed for the note
		informOfAccess(e, &info)
	}
	return cmdutil.ExitOK, err
}
