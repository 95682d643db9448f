package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// JoinCommand is "scagent join".
var JoinCommand = cmdutil.WithOptions(joinFlags, runJoin)

// joinPoolOptions are the options of join.
type joinPoolOptions struct {
	cmdutil.Common
	code  string // a short code, a long invitation, or - for one on standard input
	addrs []string
	now   bool

	isOperand bool // the code wasn't given with -code
}

func joinFlags(o *joinPoolOptions, f *cmdflag.Set) {
	f.Text(&o.code, "code", "join with `CODE` from scagent invite, or with the code on standard input if CODE is - (default: $SCAGENT_CODE)")
	f.Words(&o.addrs, "join", "with a code, also ask the host at `ADDR` about it, if multicast can't find that host (repeatable)")
	f.Bool(&o.now, "now", "with an invitation for a worker, interrupt running tasks instead of waiting for them")
	o.Common.Define(f)

	f.Finish = func(operands []string) error {
		if o.code == "" && slices.ContainsFunc(operands, isCodeOperand) {
			if len(operands) > 1 {
				return errors.New("too many arguments: expected only the invitation")
			}
			o.code = operands[0]
			o.isOperand = true
			return nil
		}

		o.addrs = append(o.addrs, operands...)
		return invite.CheckNotCodes(o.addrs)
	}
}

func isCodeOperand(s string) bool { return s == "-" || invite.IsCode(s) }

// runJoin makes the agent join a pool.
func runJoin(e *cmdutil.Env, o *joinPoolOptions, _ []string) (int, error) {
	if o.code == "" {
		o.code = e.Getenv(agentcmd.EnvName("code"))
	}

	switch {
	case o.code != "":
		return cmdutil.ExitOK, joinWithCode(e, o, readCode(e, agentcmd.HideCode(o.code)))
	case o.now:
		return 0, cmdutil.UsageError{Err: errors.New("-now can only be used with an invitation; hint: create one on a host in the pool with: scagent invite")}
	case len(o.addrs) == 0:
		return 0, cmdutil.UsageError{Err: errors.New("missing address or invitation")}
	}

	return cmdutil.ExitOK, joinAddrs(e, o)
}

// joinAddrs makes the agent join members that have its secret.
func joinAddrs(e *cmdutil.Env, o *joinPoolOptions) error {
	cl, err := e.Connect(&o.Common)
	if err != nil {
		return err
	}
	defer cl.Close()

	n, err := cl.Join(context.Background(), o.addrs...)
	if err == nil && n == 0 {
		err = fmt.Errorf("no agent responded at %s", strings.Join(o.addrs, ", "))
	}
	if err != nil {
		return err
	}

	err = o.Report(e, map[string]int{"joined": n}, "joined the pool through %d of %d %s", n, len(o.addrs), phrase.Plural(len(o.addrs), "address", "addresses"))
	informOfAccess(context.Background(), e, cl)
	return err
}
