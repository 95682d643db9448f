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
	worker bool
	valid  time.Duration
	uses   int
}

func inviteFlags(o *inviteOptions, f *flagSet) {
	o.valid, o.uses = 10*time.Minute, 1
	f.boolean(&o.worker, "worker", "the other host may run tasks, but not submit any")
	f.duration(&o.valid, "for", "how long the invitation is valid, a `DURATION`")
	f.integer(&o.uses, "uses", "how many hosts may use it, a `NUMBER`")
	o.common.define(f)
	f.finish = func(operands []string) error {
		if o.uses < 1 {
			return fmt.Errorf("-uses is %d; want at least 1", o.uses)
		}
		return noOperands(operands)
	}
}

// runInvite makes an invitation.
func runInvite(ctx context.Context, e *Env, c *client.Client, o *inviteOptions, _ []string) (int, error) {
	i, err := c.Invite(ctx, api.InviteRequest{Seconds: int(o.valid.Seconds()), Uses: o.uses, Worker: o.worker})
	if err != nil {
		return 0, err
	}
	if o.json {
		return exitOK, e.writeJSON(i)
	}
	return exitOK, e.write(fmt.Sprintf("On the other host, within %g minutes:\n  scagent join %s\n", o.valid.Minutes(), tasks.QuoteWord(i.Code)))
}

// joinInvited joins the pool of an invitation, and waits until this host is in it.
func joinInvited(e *Env, o *joinPoolOptions, text string) (int, error) {
	if text == "-" {
		b, _ := io.ReadAll(io.LimitReader(e.Stdin, maxCodeFromFile)) // Parse notices what is missing
		text = strings.TrimPrefix(strings.TrimSpace(string(b)), "scagent join ")
	}
	code, err := invite.Parse(text)
	if err != nil {
		return 0, err
	}
	c, err := e.connect(&o.common)
	if err != nil && e.mayStart(&o.common, err) {
		return joinWithoutAgent(e, o, code)
	}
	if err != nil {
		return 0, err
	}
	defer c.Close()
	pool, err := c.JoinInvited(context.Background(), text, o.now)
	if err != nil {
		return 0, err
	}
	return awaitPool(e, o, c, pool)
}

// joinWithoutAgent stores the secret for the next agent.
func joinWithoutAgent(e *Env, o *joinPoolOptions, code *invite.Code) (int, error) {
	file, err := secretPath("", e.Getenv)
	if err != nil {
		return 0, err
	}
	name, _ := os.Hostname() // only for the log of the other host
	pool, err := code.Join(name, name, file, port.Machine.Dial)
	if err != nil {
		return 0, err
	}
	start := "scagent agent"
	if code.Cluster != "default" {
		start += " -cluster " + tasks.QuoteWord(code.Cluster)
	}
	return exitOK, o.report(e, api.Joined{Joined: 1, Pool: pool}, "the secret of the pool of %s is in %s; no agent runs here yet, start one: %s", clean(pool), file, start)
}

// awaitPool waits until the agent, which starts again, is in the secured pool of the inviting node.
func awaitPool(e *Env, o *joinPoolOptions, c *client.Client, pool string) (int, error) {
	ctx := context.Background()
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
