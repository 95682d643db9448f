//go:build integration

package agent_test

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

func TestDoctorNamesRemovedHostWithoutFinding(t *testing.T) {
	t.Parallel()
	agentlab.InRemovalPool(t, 3, nil, func(t *testing.T, p *agentlab.RemovalPool) {
		p.Remove(1, "n3")
		time.Sleep(time.Minute)

		for _, on := range []int{1, 2} {
			d := p.Diagnose(on, p.Host(3))
			if len(d.Findings) > 0 || !strings.Contains(strings.Join(d.Checked, "\n"), "n3 was removed") {
				t.Errorf("the diagnosis of n%d is %+v, want no finding, and that n3 was removed", on, d)
			}
		}
	})
}

func TestRepeatedRemovalKeepsSecretAndAsksMembers(t *testing.T) {
	t.Parallel()
	agentlab.InRemovalPool(t, 3, nil, func(t *testing.T, p *agentlab.RemovalPool) {
		heal := p.Isolate(2, 1)
		if h := p.Remove(1, "n3").Stay[1]; h.Updated || !strings.Contains(h.Problem, "may not have the new secret") {
			t.Errorf("the member that is cut off is %+v, want a cause", h)
		}
		before := p.Chain(1)

		heal()
		r := p.Remove(1, "n3")
		if !r.Repeated() || !r.Stay[1].Updated || !p.Chain(1).Equal(before) {
			t.Errorf("the second removal is %+v, want a repeated one that n2 confirms, with the same secret", r)
		}
	})
}

func TestRemovedHostIsGoneAtOnceAndItsTasksEnd(t *testing.T) {
	t.Parallel()
	agentlab.InRemovalPool(t, 3, nil, func(t *testing.T, p *agentlab.RemovalPool) {
		if err := p.Agent(3).Drain(t.Context()); err != nil { // the task waits for n3
			t.Fatal(err)
		}
		ended := make(chan error, 1)
		go func() {
			_, err := agentlab.Add.Call(t.Context(), p.Agent(2), tasks.On("n3"), agentlab.Pair{A: 1, B: 2})
			ended <- err
		}()
		time.Sleep(time.Second)

		p.Remove(1, "n3")
		time.Sleep(time.Second)
		for _, i := range []int{1, 2} {
			if slices.ContainsFunc(p.Agent(i).Members(), func(m membership.Member) bool { return m.Name == "n3" }) {
				t.Errorf("n%d still lists the removed host", i)
			}
		}
		if len(ended) == 0 {
			t.Error("the task still waits for the removed host")
		}
		if err := <-ended; err == nil || !strings.Contains(err.Error(), "was removed") {
			t.Errorf("the task ends with %v, want that its host was removed", err)
		}
	})
}

func TestRemovalNamesMembersThatOnlyOthersKnow(t *testing.T) {
	t.Parallel()
	agentlab.InRemovalPool(t, 4, nil, func(t *testing.T, p *agentlab.RemovalPool) {
		off := p.Agent(4).Self().ID
		p.Agent(4).Leave(t.Context())
		p.Kill(4)
		time.Sleep(15 * time.Minute)
		p.Agent(1).ForgetKnown(off)

		leftOut := func(hosts ...string) []api.KnownHost {
			r, err := agentlab.ClientOf(t, p.Cluster, 1).Remove(t.Context(), api.RemoveRequest{Hosts: hosts, DryRun: true})
			if err != nil || slices.ContainsFunc(r.Stay, func(h api.KnownHost) bool { return h.Name == "n4" }) {
				t.Fatalf("Remove = %+v, %v; want that n4 is no heir", r, err)
			}
			return r.LeftOut
		}
		if got := leftOut("n2"); len(got) != 1 || got[0].Name != "n4" || got[0].KnownTo != "n3" {
			t.Errorf("the hosts that are left out are %+v, want n4, known to n3", got)
		}
		if got := leftOut("n2", "n3"); len(got) > 0 {
			t.Errorf("the removed hosts have added %+v", got)
		}
	})
}

func TestAttemptOnRemovedHostIsKilled(t *testing.T) {
	t.Parallel()
	var running atomic.Int32
	endless := tasks.NewFunc("endless", func(ctx context.Context, _ int) (int, error) {
		running.Add(1)
		defer running.Add(-1)
		<-ctx.Done()
		return 0, ctx.Err()
	})
	onN3 := func(i int, a *agent.Agent) {
		if i == 3 && a.Handle(endless) != nil {
			t.Error("n3 has not registered the function")
		}
	}

	agentlab.InRemovalPool(t, 3, nil, func(t *testing.T, p *agentlab.RemovalPool) {
		if _, err := endless.Enqueue(t.Context(), p.Agent(2), 0, tasks.JobOptions{}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		before := running.Load()

		p.Remove(1, "n3")
		time.Sleep(5 * time.Second)
		if after := running.Load(); before != 1 || after != 0 {
			t.Errorf("%d attempts ran on n3 before its removal, and %d after it; want 1 and 0", before, after)
		}
	}, onN3)
}
