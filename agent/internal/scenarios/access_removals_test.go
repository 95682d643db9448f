//go:build integration

package scenarios

import (
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

func TestRemovalGivesNewSecretOnlyToOthers(t *testing.T) {
	t.Parallel()
	agentlab.InRemovalPool(t, 4, []int{3}, func(t *testing.T, p *agentlab.RemovalPool) {
		r := p.Remove(1, "n4")
		if len(r.Stay) != 3 || slices.ContainsFunc(r.Stay, func(h api.KnownHost) bool { return !h.Updated || h.Token != (h.Name == "n3") }) {
			t.Errorf("the hosts that stay are %+v, want three updated ones, n3 with a token", r.Stay)
		}
		p.WantPool(1, 2, 3)
		if p.Chain(3).Current().Full() || !p.Chain(2).Current().Full() {
			t.Errorf("n2 has %v and n3 has %v; want the secret and its token", p.Chain(2).Current(), p.Chain(3).Current())
		}

		p.Rotate(4, secret.Grace)
		p.Rotate(2, secret.Grace)
		time.Sleep(time.Minute)
		p.WantPool(1, 2, 3)
		if slices.ContainsFunc(p.Agent(2).Members(), func(m membership.Member) bool { return m.Name == "n4" }) {
			t.Error("n2 still lists the removed host")
		}
	})
}

func TestSecondRemovalDoesNotReadmitFirstHost(t *testing.T) {
	t.Parallel()
	agentlab.InRemovalPool(t, 5, nil, func(t *testing.T, p *agentlab.RemovalPool) {
		p.Kill(3)
		p.Remove(1, "n5")
		if r := p.Remove(2, "n4"); len(r.Stay) != 3 {
			t.Errorf("the hosts that stay are %+v, want n1 to n3", r.Stay)
		}

		p.Restart(t, 3) // it has missed both
		time.Sleep(time.Minute)
		p.WantPool(1, 2, 3)
	})
}

func TestMemberThatLeftGetsSecretFromAnyMember(t *testing.T) {
	t.Parallel()
	agentlab.InRemovalPool(t, 5, []int{4}, func(t *testing.T, p *agentlab.RemovalPool) {
		for _, i := range []int{3, 4, 5} {
			p.Agent(i).Leave(t.Context())
			p.Kill(i)
		}
		time.Sleep(15 * time.Minute)
		p.Remove(1, "n5")

		p.Kill(1)
		p.Kill(2)
		for _, i := range []int{2, 3, 4, 5} {
			p.Restart(t, i)
		}
		time.Sleep(30 * time.Second)
		if current := p.Chain(1).Current(); !p.Chain(3).Current().Equal(current) || !p.Chain(4).Current().Equal(current.Token()) {
			t.Errorf("n3 has %v and n4 has %v, want %v and its token", p.Chain(3).Current(), p.Chain(4).Current(), current)
		}

		p.Restart(t, 1)
		time.Sleep(30 * time.Second)
		p.WantPool(1, 2, 3, 4)
	})
}

func TestRemovalOverridesRotationOfRemovedHost(t *testing.T) {
	t.Parallel()
	agentlab.InRemovalPool(t, 3, nil, func(t *testing.T, p *agentlab.RemovalPool) {
		heal := p.Isolate(1, 2, 3)
		p.Remove(1, "n3")
		p.Rotate(3, 10*time.Second)
		if !p.Chain(2).Current().Equal(p.Chain(3).Current()) {
			t.Fatal("n2 has not followed the rotation of n3")
		}

		heal()
		time.Sleep(90 * time.Second)
		p.WantPool(1, 2)
	})
}

func TestReturningMemberPrefersRemovalOfMostMembers(t *testing.T) {
	t.Parallel()
	agentlab.InRemovalPool(t, 4, nil, func(t *testing.T, p *agentlab.RemovalPool) {
		p.Kill(3)
		p.Remove(1, "n4")
		p.Remove(4, "n1")

		p.Restart(t, 3)
		time.Sleep(90 * time.Second)
		p.WantPool(1, 2, 3)
	})
}

func TestReturningMemberAdoptsNoRemovalAfterTie(t *testing.T) {
	t.Parallel()
	agentlab.InRemovalPool(t, 3, nil, func(t *testing.T, p *agentlab.RemovalPool) {
		p.Kill(2)
		p.Remove(1, "n3")
		p.Remove(3, "n1")

		p.Restart(t, 2)
		time.Sleep(90 * time.Second)
		if got := p.Chain(2).Current(); !got.Equal(p.Old) {
			t.Errorf("n2 has %v, want the old %v", got, p.Old)
		}
	})
}

func TestRemovalSurvivesRestartWithOldFile(t *testing.T) {
	t.Parallel()
	agentlab.InRemovalPool(t, 3, nil, func(t *testing.T, p *agentlab.RemovalPool) {
		p.Remove(1, "n3")
		p.Kill(2)
		p.Save(2, secret.Chain{{Secret: p.Old}})
		p.Restart(t, 2)
		time.Sleep(30 * time.Second)

		if _, err := agentlab.Add.Call(t.Context(), p.Agent(2), tasks.On("n1"), agentlab.Pair{A: 1, B: 2}); err != nil {
			t.Errorf("a task of n2 on n1: %v", err)
		}
	})
}

func TestRemovalSkipsMembersThatWereNotListedOrAreLockedOut(t *testing.T) {
	t.Parallel()
	agentlab.InRemovalPool(t, 4, nil, func(t *testing.T, p *agentlab.RemovalPool) {
		p.Rotate(1, 0) // locks n2 out
		p.Save(3, p.Chain(1))
		p.Save(4, p.Chain(1))
		time.Sleep(time.Minute)

		stay := []string{p.Agent(2).Self().ID}
		if _, err := agentlab.ClientOf(t, p.Cluster, 1).Remove(t.Context(), api.RemoveRequest{Hosts: []string{"n4"}, Stay: stay}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(90 * time.Second)
		p.WantPool(1)
	})
}

func TestRemoveRefusals(t *testing.T) {
	t.Parallel()
	wantRefusal := func(t *testing.T, c *agenttest.Cluster, on int, host, want string) {
		t.Helper()
		_, err := agentlab.ClientOf(t, c, on).Remove(t.Context(), api.RemoveRequest{Hosts: []string{host}})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("remove %s on n%d: %v, want %q", host, on, err, want)
		}
	}

	synctest.Test(t, func(t *testing.T) {
		wantRefusal(t, agenttest.New(t, 2, agentlab.Open), 1, "n2", "pool without a secret")
	})
	agentlab.InRemovalPool(t, 3, []int{3}, func(t *testing.T, p *agentlab.RemovalPool) {
		(&agentlab.KeptPool{Cluster: p.Cluster, T: t}).Keep("n2")
		wantRefusal(t, p.Cluster, 1, "n1", "can't remove itself")
		wantRefusal(t, p.Cluster, 1, "n2", "is a keeper")
		wantRefusal(t, p.Cluster, 1, "n9", "no host matches")
		wantRefusal(t, p.Cluster, 1, "pool", "is not a host")
		wantRefusal(t, p.Cluster, 3, "n1", "worker token")

		if b, err := os.ReadFile(p.File(1)); err != nil || string(b) != p.Old.Text()+"\n" {
			t.Errorf("the secret file has changed after refusals: %v", err)
		}
	})
}

// The tasks of a removed worker move, and the keepers go on without their former member.
func TestKeepersFinishJobOfRemovedHost(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 3, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n2")
		p.Keep("n3")
		p.AwaitOnlyKeepers("n3")
		s := p.HandOver(agentlab.ClientOf(t, p.Cluster, 2), 40)
		time.Sleep(1500 * time.Millisecond)

		c := agentlab.ClientOf(t, p.Cluster, 1)
		r, err := c.Remove(t.Context(), api.RemoveRequest{Hosts: []string{"n2"}})
		if err != nil || len(r.Stay) != 2 {
			t.Fatalf("Remove = %+v, %v; want that n1 and n3 stay, without the member pool", r, err)
		}
		runs, err := c.Runs(t.Context(), 10)
		if err != nil || len(runs) != 1 || runs[0].From != r.Removed[0].ID {
			t.Errorf("the runs are %+v, %v; want the job of n2", runs, err)
		}

		time.Sleep(2 * time.Minute)
		if o, err := c.Run(t.Context(), s.Run); err != nil || o.Done != 40 {
			t.Errorf("the run is %+v, %v; want 40 done", o.RunSummary, err)
		}
	})
}
