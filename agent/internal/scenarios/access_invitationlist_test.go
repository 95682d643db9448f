//go:build integration

package scenarios

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/agent/secret"
)

// invitingPool is a secured pool whose agents store invitations.
type invitingPool struct {
	*agenttest.Cluster
	dir string
}

// newInvitingPool starts an agent for each secret.
func newInvitingPool(t *testing.T, secrets ...*secret.Secret) *invitingPool {
	p := &invitingPool{dir: t.TempDir()}
	for i, s := range secrets {
		p.give(t, i+1, secret.Chain{{Secret: s}})
	}

	p.Cluster = agenttest.New(t, len(secrets), agenttest.Option(func(i int, cfg *agent.Config) {
		cfg.KeepSettings = true
		cfg.StateDir = p.path(i, "state")
		cfg.SecretFile = p.path(i, "secret")
	}))
	p.WaitMembers(t)
	return p
}

func (p *invitingPool) path(i int, name string) string {
	return filepath.Join(p.dir, string(rune('0'+i)), name)
}

func (p *invitingPool) give(t *testing.T, i int, c secret.Chain) {
	t.Helper()
	if err := c.Save(p.path(i, "secret")); err != nil {
		t.Fatal(err)
	}
}

// rotateNow does what scagent secret rotate -now does on a host.
func (p *invitingPool) rotateNow(t *testing.T, i int) secret.Chain {
	t.Helper()
	chain, err := secret.Load(p.path(i, "secret"))
	if err != nil {
		t.Fatal(err)
	}
	chain, _ = chain.Rotate(time.Now().Add(-time.Second), 0) // the clock of the bubble stands still
	p.give(t, i, chain)
	return chain
}

// joinAsGuest redeems a code on a fresh host without an agent. All such hosts have the same name.
func joinAsGuest(t *testing.T, c *agenttest.Cluster, code *invite.Code) error {
	from := c.Net.Host(c.Host(9))
	guest := invite.Guest{Name: "pi", File: filepath.Join(t.TempDir(), "secret"), Dial: from.Dial}
	_, err := guest.Join(t.Context(), code)
	return err
}

// wantJoin checks the result of a join. why is a part of the expected error, or empty.
func wantJoin(t *testing.T, err error, why string) {
	t.Helper()
	if (err == nil) != (why == "") || err != nil && !strings.Contains(err.Error(), why) {
		t.Errorf("join: %v; want the error %q", err, why)
	}
}

func TestRotateNowEndsEarlierInvitations(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := secret.New()
		p := newInvitingPool(t, s, s)
		before := newInvitation(t, p.Agent(1), 5)
		ofAbsent := newInvitation(t, p.Agent(2), 5)
		p.Agent(2).Close()

		chain := p.rotateNow(t, 1)
		after := newInvitation(t, p.Agent(1), 5) // the agent has not noticed the file yet
		time.Sleep(5 * time.Second)
		wantJoin(t, joinAsGuest(t, p.Cluster, before), "was replaced")
		wantJoin(t, joinAsGuest(t, p.Cluster, after), "")

		p.give(t, 2, chain[:1])
		p.Restart(t, 2)
		wantJoin(t, joinAsGuest(t, p.Cluster, ofAbsent), "was replaced")
	})
}

func TestInvitationOfOlderVersionEndsIfSecretMayBeNewer(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		rotated    bool
		secretsAge time.Duration // compared with the settings
		why        string
	}{
		"same secret":           {secretsAge: time.Hour},
		"rotated":               {rotated: true, secretsAge: time.Hour, why: "was replaced"},
		"file with another one": {secretsAge: -time.Hour, why: "was replaced"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newInvitingPool(t, secret.New())
				code := newInvitation(t, p.Agent(1), 5)
				p.Agent(1).Close()

				settings := p.path(1, "state/settings.json")
				stored, _ := os.ReadFile(settings)
				stored = regexp.MustCompile(`,"secret":"\w+"`).ReplaceAll(stored, nil)
				if err := os.WriteFile(settings, stored, 0o600); err != nil {
					t.Fatal(err)
				}
				if c.rotated {
					p.rotateNow(t, 1)
				}
				os.Chtimes(settings, time.Time{}, time.Now())
				os.Chtimes(p.path(1, "secret"), time.Time{}, time.Now().Add(-c.secretsAge))

				p.Restart(t, 1)
				wantJoin(t, joinAsGuest(t, p.Cluster, code), c.why)
			})
		})
	}
}

func TestInvitationsAreListedUntilWithdrawn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newInvitingPool(t, secret.New())
		used := newInvitation(t, p.Agent(1), 1)
		withdrawn := newInvitation(t, p.Agent(1), 1)
		wantJoin(t, joinAsGuest(t, p.Cluster, used), "")
		wantJoin(t, joinAsGuest(t, p.Cluster, used), "another host has already used")

		c := clientUntilEnd(t, p.Agent(1))
		if _, err := c.WithdrawInvitation(t.Context(), withdrawn.ID()); err != nil {
			t.Fatal(err)
		}
		if _, err := c.WithdrawInvitation(t.Context(), withdrawn.ID()); err == nil {
			t.Error("an invitation was withdrawn twice")
		}
		p.Agent(1).Close()
		p.Restart(t, 1)
		wantJoin(t, joinAsGuest(t, p.Cluster, withdrawn), "withdrawn")

		list, err := clientUntilEnd(t, p.Agent(1)).Invitations(t.Context())
		if err != nil || len(list) != 1 {
			t.Fatalf("Invitations() = %+v, %v; want one", list, err)
		}
		if i := list[0]; i.ID != used.ID() || i.Used != 1 || !slices.Equal(i.Hosts, []string{"pi (10.0.0.9)"}) {
			t.Errorf("the list has %+v; want %s, used by pi", i, used.ID())
		}
	})
}

func TestSecuredHostJoinsOnlyWithSecretAndRightsOfCode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := secret.New()
		p := newInvitingPool(t, s, s, s.Token())
		full := newInvitation(t, p.Agent(1), 5)
		i, err := p.Agent(1).Invite(api.InviteRequest{Seconds: 600, Uses: 5, Worker: true})
		if err != nil {
			t.Fatal(err)
		}
		worker, _ := invite.Parse(i.Code)

		wantJoin(t, joinInvited(t, p.Agent(2), full), "")
		wantJoin(t, joinInvited(t, p.Agent(3), worker), "")
		wantJoin(t, joinInvited(t, p.Agent(2), worker), "already has the full secret")
		wantJoin(t, joinInvited(t, p.Agent(3), full), "already has a worker token")

		p.rotateNow(t, 2)
		wantJoin(t, joinInvited(t, p.Agent(2), full), "can't reach the inviting host")

		p.rotateNow(t, 1)
		fresh := newInvitation(t, p.Agent(1), 5)
		wantJoin(t, joinInvited(t, p.Agent(3), fresh), "can't reach the inviting host")
	})
}

func TestSecondCodeDoesNotPassForTheFirst(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := invitable(t, 3)
		first := newInvitation(t, c.Agent(1), 1)
		second := newInvitation(t, c.Agent(3), 1)

		wantJoin(t, joinInvited(t, c.Agent(2), first), "")
		time.Sleep(time.Second)
		wantJoin(t, joinInvited(t, c.Agent(2), second), "already has a secret")
		wantJoin(t, joinInvited(t, c.Agent(2), first), "")
	})
}
