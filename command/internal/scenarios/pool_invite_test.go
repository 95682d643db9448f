//go:build integration

package scenarios

import (
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/test/harness/apitest"
)

// inviter is an agent with open invitations.
type inviter struct {
	*apitest.Backend
	open []api.OpenInvitation
}

func (b *inviter) Invitations() ([]api.OpenInvitation, error) { return b.open, nil }

func (b *inviter) WithdrawInvitation(id string) (api.OpenInvitation, error) {
	n := slices.IndexFunc(b.open, func(i api.OpenInvitation) bool { return i.ID == id })
	withdrawn := b.open[n]
	b.open = slices.Delete(b.open, n, n+1)
	return withdrawn, nil
}

func TestInviteListsAndWithdraws(t *testing.T) {
	t.Parallel()
	code := invite.Code{Node: strings.Repeat("a", 26), Cluster: "default", Addrs: []string{"10.0.0.1:44201"}}
	b := &inviter{Backend: apitest.New(t, cmdtest.Script), open: []api.OpenInvitation{
		{ID: "0000000a", Uses: 2, Used: 1, Worker: true, Hosts: []string{"pi (10.0.0.9)"}},
		{ID: "0000000b", Uses: 1},
		{ID: code.ID(), Uses: 1},
	}}
	addr := cmdtest.Serve(t, server.NewHandler(b, server.Options{}))
	with := func(args ...string) []string { return append([]string{"invite", "-addr", addr}, args...) }

	c := cmdtest.NewConsole("")
	command.Run(&c.Env, with("-list"))
	if out := strings.Join(strings.Fields(c.Out.String()), " "); !strings.Contains(out, "worker 1/2 pi (10.0.0.9) 0000000b") {
		t.Errorf("invite -list prints %q; want the rights, uses and hosts of each invitation", out)
	}

	cmdtest.NewConsole("").Want(t, with("-withdraw", "0000000a", "typo"), 1, "",
		"scagent: error: no open invitation matches \"typo\"\nscagent: note: it may have ended, or been created on another host\n"+
			"scagent: hint: list this host's invitations with: scagent invite -list\n")
	cmdtest.NewConsole("").Want(t, with("-withdraw", "-uses", "2"), 2, "",
		"scagent: error: -worker, -for and -uses only apply to a new invitation, not to -list or -withdraw\nscagent: hint: for usage, see: scagent invite -h\n")
	cmdtest.NewConsole("").Want(t, with("-withdraw", "0000000a"), 0, "",
		"scagent: withdrew invitation 0000000a\nscagent: note: 1 host already used it and stays in the pool: pi (10.0.0.9)\n")
	cmdtest.NewConsole("").Want(t, with("-withdraw", code.Text()), 0, "", "scagent: withdrew invitation "+code.ID()+"\n")
	cmdtest.NewConsole("").Want(t, with("-withdraw"), 0, "", "scagent: withdrew invitation 0000000b\n")
	cmdtest.NewConsole("").Want(t, with("-list"), 0, "", "scagent: this host has no open invitations\n")
	cmdtest.NewConsole("").Want(t, with("-list", "-json"), 0, "[]\n", "")
}

func (b *inviter) Invite(api.InviteRequest) (api.Invitation, error) {
	return api.Invitation{Code: "CODE", ShortCode: "SHORT"}, nil
}

func TestNoteOnTaskAccessIsShownOnce(t *testing.T) {
	t.Parallel()
	b := &inviter{Backend: apitest.New(t, cmdtest.Script)}
	b.Self.TaskAccess = "tasks can read every file"
	addr := cmdtest.Serve(t, server.NewHandler(b, server.Options{}))
	cache := t.TempDir()

	for i, step := range []struct {
		args    []string
		isNoted bool
	}{
		{[]string{"invite", "-addr", addr, "-q"}, false},
		{[]string{"invite", "-addr", addr}, true},
		{[]string{"invite", "-addr", addr}, false},
		{[]string{"join", "-addr", addr, "10.0.0.1"}, false},
	} {
		c := cmdtest.NewConsole("")
		c.Vars["XDG_CACHE_HOME"] = cache

		status := command.Run(&c.Env, step.args)
		if status != 0 || strings.Contains(c.Err.String(), b.Self.TaskAccess) != step.isNoted {
			t.Errorf("step %d exits with %d and prints %q; want the note: %t", i, status, c.Err.String(), step.isNoted)
		}
	}
}

func TestInviteAndJoinPrintResultBeforeWarning(t *testing.T) {
	t.Parallel()
	b := &inviter{Backend: apitest.New(t, cmdtest.Script)}
	b.Self.TaskAccess = "tasks can read every file"
	addr := cmdtest.Serve(t, server.NewHandler(b, server.Options{}))

	for want, args := range map[string][]string{
		"scagent join CODE\n": {"invite", "-addr", addr},
		"1 of 1 address\n":    {"join", "-addr", addr, "10.0.0.1"},
	} {
		c := cmdtest.NewConsole("")
		c.Stderr = c.Stdout
		command.Run(&c.Env, args)
		if want += "scagent: note: tasks can read every file\n"; !strings.HasSuffix(c.Out.String(), want) {
			t.Errorf("%s prints %q, want the ending %q", args[0], c.Out.String(), want)
		}
	}
}

func TestInviteShowsShortCodeOnlyOnTerminal(t *testing.T) {
	t.Parallel()
	b := &inviter{Backend: apitest.New(t, cmdtest.Script)}
	addr := cmdtest.Serve(t, server.NewHandler(b, server.Options{}))

	for isTerminal, want := range map[bool]string{true: "\n  scagent agent -code SHORT", false: ":\n  scagent join CODE\n"} {
		c := cmdtest.NewConsole("")
		c.Terminal = isTerminal
		command.Run(&c.Env, []string{"invite", "-addr", addr})

		if got := c.Out.String(); !strings.Contains(got, want) || strings.Contains(got, "SHORT") != isTerminal {
			t.Errorf("invite prints %q, want %q", got, want)
		}
	}
}
