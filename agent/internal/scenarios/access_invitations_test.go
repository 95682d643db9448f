//go:build integration

package scenarios

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

// invitable starts agents that each make a secret of their own.
func invitable(t *testing.T, n int) *agenttest.Cluster { return newLAN(t, n).Cluster }

// clientUntilEnd returns a client of an agent, which is closed at the end of the test.
func clientUntilEnd(t *testing.T, a *agent.Agent) *client.Client {
	c := client.ForHandler(a.APIHandler())
	t.Cleanup(func() { c.Close() })
	return c
}

func newInvitation(t *testing.T, a *agent.Agent, uses int) *invite.Code {
	t.Helper()
	i, err := clientUntilEnd(t, a).Invite(t.Context(), api.InviteRequest{Seconds: 600, Uses: uses})
	if err != nil {
		t.Fatal(err)
	}
	code, err := invite.Parse(i.Code)
	if err != nil {
		t.Fatal(err)
	}
	return code
}

func joinInvited(t *testing.T, a *agent.Agent, code *invite.Code) error {
	_, err := clientUntilEnd(t, a).JoinInvited(t.Context(), code.Text(), false)
	return err
}

func TestJoinNoticesMachineWithAnotherKey(t *testing.T) {
	t.Parallel()
	c := invitable(t, 3)
	code := newInvitation(t, c.Agent(1), 1)
	code.Addrs = []string{c.Agent(3).Self().AddrPort.String()}
	if err := joinInvited(t, c.Agent(2), code); err == nil || !strings.Contains(err.Error(), "doesn't have the inviting host's key") {
		t.Errorf("join through another machine: %v", err)
	}
}

func TestGuessesDoNotEndInvitation(t *testing.T) {
	t.Parallel()
	c := invitable(t, 3)
	code := newInvitation(t, c.Agent(1), 1)
	from := c.Net.Host(c.Host(3))
	guesses, dir := make(chan error), t.TempDir()
	go func() {
		defer close(guesses)
		for i := range suite.Size(150, 1000) {
			guess := *code
			guess.Key = [16]byte{byte(i), byte(i >> 8)}
			guest := invite.Guest{Name: "guesser", File: filepath.Join(dir, "secret"), Dial: from.Dial}
			_, err := guest.Join(t.Context(), &guess)
			guesses <- err
		}
	}()
	for i := range 100 {
		if err := <-guesses; err == nil {
			t.Errorf("guess %d was right", i)
		}
	}
	if err := joinInvited(t, c.Agent(2), code); err != nil {
		t.Errorf("the invited host beside the guesses: %v", err)
	}
	for err := range guesses {
		if err == nil {
			t.Error("a guess was right")
		}
	}
}

func TestInvitationForNoTimeOrNoHostIsRejected(t *testing.T) {
	t.Parallel()
	c := client.ForHandler(invitable(t, 1).Agent(1).APIHandler())
	for _, r := range []api.InviteRequest{{Seconds: 600}, {Uses: 1}} {
		if _, err := c.Invite(t.Context(), r); !errors.Is(err, tasks.ErrBadOptions) {
			t.Errorf("Invite(%+v) = %v, want ErrBadOptions", r, err)
		}
	}
}

func TestInvitationsFailBeforeStart(t *testing.T) {
	a, err := agent.New(agent.DefaultConfig())
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	cl := client.ForHandler(a.APIHandler())
	defer cl.Close()

	errs := map[string]error{}
	_, errs["Invite"] = a.Invite(api.InviteRequest{Seconds: 60, Uses: 1})
	_, errs["JoinInvited"] = a.JoinInvited("code", false)
	_, errs["Invitations"] = cl.Invitations(t.Context())
	_, errs["WithdrawInvitation"] = cl.WithdrawInvitation(t.Context(), "id")

	for call, err := range errs {
		var refusal *api.Error
		if !errors.As(err, &refusal) || refusal.Code != api.CodeStarting {
			t.Errorf("%s before Start = %v, want %v", call, err, agent.ErrNotStarted)
		}
	}
}
