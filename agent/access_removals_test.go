package agent_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

// removalPool is a secured pool whose agents keep their state.
type removalPool struct {
	*agenttest.Cluster
	t    *testing.T
	old  *secret.Secret
	file func(i int) string
}

// inRemovalPool runs a test with n agents, of which some have worker tokens.
func inRemovalPool(t *testing.T, n int, tokens []int, test func(t *testing.T, p *removalPool), options ...any) {
	synctest.Test(t, func(t *testing.T) {
		p := &removalPool{t: t, old: secret.New()}
		option, file := files(t, p.old, tokens...)
		p.file = file
		p.Cluster = agenttest.New(t, n, append(options, option, agenttest.KeepState(t), agenttest.Setup(withAdd))...)
		p.WaitMembers(t)
		time.Sleep(5 * time.Second) // the agents store each other's keys
		test(t, p)
	})
}

func (p *removalPool) remove(on int, hosts ...string) api.Removal {
	p.t.Helper()
	r, err := local(p.t, p.Cluster, on).Remove(p.t.Context(), api.RemoveRequest{Hosts: hosts})
	if err != nil {
		p.t.Fatal(err)
	}
	return r
}

func (p *removalPool) chain(i int) secret.Chain {
	p.t.Helper()
	c, err := secret.Load(p.file(i))
	if err != nil {
		p.t.Fatal(err)
	}
	return c
}

func (p *removalPool) save(i int, c secret.Chain) {
	p.t.Helper()
	if err := c.Save(p.file(i)); err != nil {
		p.t.Fatal(err)
	}
}

func (p *removalPool) rotate(i int, grace time.Duration) {
	p.t.Helper()
	c, err := p.chain(i).Rotate(time.Now(), grace)
	if err != nil {
		p.t.Fatal(err)
	}
	p.save(i, c)
	time.Sleep(15 * time.Second)
}

// wantPool checks that exactly the members have the secret of n1, and run its tasks.
func (p *removalPool) wantPool(members ...int) {
	p.t.Helper()
	current := p.chain(1).Current()
	for i := 1; i <= p.Len(); i++ {
		want := slices.Contains(members, i)
		if got := p.chain(i).Has(current); got != want {
			p.t.Fatalf("n%d has the secret of n1: %t, want %t", i, got, want)
		}
		if !want {
			continue
		}
		if _, err := add.Call(p.t.Context(), p.Agent(1), tasks.On(fmt.Sprint("n", i)), pair{1, 2}); err != nil {
			p.t.Errorf("a task on n%d: %v", i, err)
		}
	}
}

// isolate cuts an agent off from others, and returns the function that ends that.
func (p *removalPool) isolate(i int, others ...int) (heal func()) {
	for _, j := range others {
		p.Cut(i, j)
	}
	return func() {
		for _, j := range others {
			p.Heal(i, j)
		}
	}
}

func TestRemovalGivesNewSecretOnlyToOthers(t *testing.T) {
	t.Parallel()
	inRemovalPool(t, 4, []int{3}, func(t *testing.T, p *removalPool) {
		r := p.remove(1, "n4")
		if len(r.Stay) != 3 || slices.ContainsFunc(r.Stay, func(h api.KnownHost) bool { return !h.Updated || h.Token != (h.Name == "n3") }) {
			t.Errorf("the hosts that stay are %+v, want three updated ones, n3 with a token", r.Stay)
		}
		p.wantPool(1, 2, 3)
		if p.chain(3).Current().Full() || !p.chain(2).Current().Full() {
			t.Errorf("n2 has %v and n3 has %v; want the secret and its token", p.chain(2).Current(), p.chain(3).Current())
		}

		p.rotate(4, secret.Grace)
		p.rotate(2, secret.Grace)
		time.Sleep(time.Minute)
		p.wantPool(1, 2, 3)
		if slices.ContainsFunc(p.Agent(2).Members(), func(m membership.Member) bool { return m.Name == "n4" }) {
			t.Error("n2 still lists the removed host")
		}
	})
}

func TestSecondRemovalDoesNotReadmitFirstHost(t *testing.T) {
	t.Parallel()
	inRemovalPool(t, 5, nil, func(t *testing.T, p *removalPool) {
		p.Kill(3)
		p.remove(1, "n5")
		if r := p.remove(2, "n4"); len(r.Stay) != 3 {
			t.Errorf("the hosts that stay are %+v, want n1 to n3", r.Stay)
		}

		p.Restart(t, 3) // it has missed both
		time.Sleep(time.Minute)
		p.wantPool(1, 2, 3)
	})
}

func TestMemberThatLeftGetsSecretFromAnyMember(t *testing.T) {
	t.Parallel()
	inRemovalPool(t, 5, []int{4}, func(t *testing.T, p *removalPool) {
		for _, i := range []int{3, 4, 5} {
			p.Agent(i).Leave(t.Context())
			p.Kill(i)
		}
		time.Sleep(15 * time.Minute)
		p.remove(1, "n5")

		p.Kill(1)
		p.Kill(2)
		for _, i := range []int{2, 3, 4, 5} {
			p.Restart(t, i)
		}
		time.Sleep(30 * time.Second)
		if current := p.chain(1).Current(); !p.chain(3).Current().Equal(current) || !p.chain(4).Current().Equal(current.Token()) {
			t.Errorf("n3 has %v and n4 has %v, want %v and its token", p.chain(3).Current(), p.chain(4).Current(), current)
		}

		p.Restart(t, 1)
		time.Sleep(30 * time.Second)
		p.wantPool(1, 2, 3, 4)
	})
}

func TestRemovalOverridesRotationOfRemovedHost(t *testing.T) {
	t.Parallel()
	inRemovalPool(t, 3, nil, func(t *testing.T, p *removalPool) {
		heal := p.isolate(1, 2, 3)
		p.remove(1, "n3")
		p.rotate(3, 10*time.Second)
		if !p.chain(2).Current().Equal(p.chain(3).Current()) {
			t.Fatal("n2 has not followed the rotation of n3")
		}

		heal()
		time.Sleep(90 * time.Second)
		p.wantPool(1, 2)
	})
}

func TestReturningMemberPrefersRemovalOfMostMembers(t *testing.T) {
	t.Parallel()
	inRemovalPool(t, 4, nil, func(t *testing.T, p *removalPool) {
		p.Kill(3)
		p.remove(1, "n4")
		p.remove(4, "n1")

		p.Restart(t, 3)
		time.Sleep(90 * time.Second)
		p.wantPool(1, 2, 3)
	})
}

func TestReturningMemberAdoptsNoRemovalAfterTie(t *testing.T) {
	t.Parallel()
	inRemovalPool(t, 3, nil, func(t *testing.T, p *removalPool) {
		p.Kill(2)
		p.remove(1, "n3")
		p.remove(3, "n1")

		p.Restart(t, 2)
		time.Sleep(90 * time.Second)
		if got := p.chain(2).Current(); !got.Equal(p.old) {
			t.Errorf("n2 has %v, want the old %v", got, p.old)
		}
	})
}

func TestRemovalSurvivesRestartWithOldFile(t *testing.T) {
	t.Parallel()
	inRemovalPool(t, 3, nil, func(t *testing.T, p *removalPool) {
		p.remove(1, "n3")
		p.Kill(2)
		p.save(2, secret.Chain{{Secret: p.old}})
		p.Restart(t, 2)
		time.Sleep(30 * time.Second)

		if _, err := add.Call(t.Context(), p.Agent(2), tasks.On("n1"), pair{1, 2}); err != nil {
			t.Errorf("a task of n2 on n1: %v", err)
		}
	})
}

func TestRemovalSkipsMembersThatWereNotListedOrAreLockedOut(t *testing.T) {
	t.Parallel()
	inRemovalPool(t, 4, nil, func(t *testing.T, p *removalPool) {
		p.rotate(1, 0) // locks n2 out
		p.save(3, p.chain(1))
		p.save(4, p.chain(1))
		time.Sleep(time.Minute)

		stay := []string{p.Agent(2).Self().ID}
		if _, err := local(t, p.Cluster, 1).Remove(t.Context(), api.RemoveRequest{Hosts: []string{"n4"}, Stay: stay}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(90 * time.Second)
		p.wantPool(1)
	})
}

func TestRemoveRefusals(t *testing.T) {
	t.Parallel()
	wantRefusal := func(t *testing.T, c *agenttest.Cluster, on int, host, want string) {
		t.Helper()
		_, err := local(t, c, on).Remove(t.Context(), api.RemoveRequest{Hosts: []string{host}})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("remove %s on n%d: %v, want %q", host, on, err, want)
		}
	}

	synctest.Test(t, func(t *testing.T) { wantRefusal(t, agenttest.New(t, 2), 1, "n2", "has no secret") })
	inRemovalPool(t, 3, []int{3}, func(t *testing.T, p *removalPool) {
		(&keptPool{Cluster: p.Cluster, t: t}).keep("n2")
		wantRefusal(t, p.Cluster, 1, "n1", "is this host")
		wantRefusal(t, p.Cluster, 1, "n2", "is a keeper")
		wantRefusal(t, p.Cluster, 1, "n9", "knows no member")
		wantRefusal(t, p.Cluster, 1, "pool", "is not a host")
		wantRefusal(t, p.Cluster, 3, "n1", "worker token")

		if b, err := os.ReadFile(p.file(1)); err != nil || string(b) != p.old.Text()+"\n" {
			t.Errorf("the secret file has changed after refusals: %v", err)
		}
	})
}

// The tasks of a removed worker move, and the keepers go on without their former member.
func TestKeepersFinishJobOfRemovedHost(t *testing.T) {
	t.Parallel()
	inKeptPool(t, 3, func(t *testing.T, p *keptPool) {
		p.keep("n2")
		p.keep("n3")
		p.awaitOnlyKeepers("n3")
		s := p.handOver(local(t, p.Cluster, 2), 40)
		time.Sleep(1500 * time.Millisecond)

		c := local(t, p.Cluster, 1)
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
