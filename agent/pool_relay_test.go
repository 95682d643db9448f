//go:build integration

package agent_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

// behindRouters returns a pool with a secret in which the last two of n nodes accept no
// connections and cannot reach each other.
func behindRouters(t *testing.T, n int, opts ...any) *agenttest.Cluster {
	t.Helper()
	option, _ := agentlab.SecretFiles(t, secret.New())
	c := agenttest.New(t, n, append(opts, agenttest.Setup(agentlab.WithAdd), option)...)
	c.Cut(n-1, n)
	for i := n - 1; i <= n; i++ {
		c.Net.Firewall(c.Host(i))
	}
	for i := 1; i <= n; i++ {
		c.Agent(i).WatchReach()
	}
	return c
}

// relaysOf waits until a node has n relays, and returns them.
func relaysOf(t *testing.T, c *agenttest.Cluster, i, n int) []string {
	t.Helper()
	for range 60 {
		if r := c.Agent(i).Relays(); len(r) == n {
			return r
		}
		time.Sleep(time.Second)
	}
	t.Fatalf("n%d has the relays %q after a minute; want %d", i, c.Agent(i).Relays(), n)
	return nil
}

// relayOfLink returns the number of the node that carries the link between two others. The counter relay_pairs cannot
// show that node, because relays also join connections for gossip.
func relayOfLink(t *testing.T, c *agenttest.Cluster, from, to int) int {
	t.Helper()
	addr := c.Agent(from).LinkAddr(c.Agent(to).Self().ID)

	for i := 1; i <= c.Len(); i++ {
		if a := c.Agent(i); a != nil && i != to && a.Self().AddrPort.String() == addr {
			return i
		}
	}
	t.Fatalf("the link from n%d to n%d ends at %q; want the address of a running relay", from, to, addr)
	return 0
}

// Two nodes that accept no connections are full members for each other too.
func TestRelaysJoinClosedNodes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var failed atomic.Int32
		c := behindRouters(t, 5, agenttest.Option(func(_ int, cfg *agent.Config) {
			cfg.OnEvent = func(e membership.Event) {
				if e.Member.Status == membership.Failed {
					t.Logf("%s sees %s fail", cfg.Name, e.Member.Name)
					failed.Add(1)
				}
			}
		}))
		for _, i := range []int{4, 5} {
			relaysOf(t, c, i, 2)
		}
		c.WaitMembers(t)
		for _, ends := range [][2]int{{4, 5}, {5, 4}, {1, 5}, {5, 1}} {
			from, to := c.Agent(ends[0]), c.Agent(ends[1])
			for try := range 2 {
				start := time.Now()
				got, err := agentlab.Add.Call(t.Context(), from, tasks.On(to.Self().Name), agentlab.Pair{A: 1, B: 2})
				if took := time.Since(start); got != 3 || err != nil || took > 2*time.Second {
					t.Errorf("call %d from n%d to n%d = %d, %v after %v; want 3, at once", try, ends[0], ends[1], got, err, took)
				}
			}
			if err := from.Send(t.Context(), tasks.On(to.Self().Name), "hello", nil); err != nil {
				t.Errorf("event from n%d to n%d: %v", ends[0], ends[1], err)
			}
		}
		time.Sleep(5 * time.Minute)
		if n := failed.Load(); n > 0 {
			t.Errorf("%d times a node was said to have failed; want never", n)
		}
	})
}

// Tasks survive the death of a relay: the link continues through another one.
func TestTasksSurviveRelayFailure(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		begun, release := make(chan struct{}, 10), make(chan struct{})
		slow := tasks.NewFunc("slow", func(context.Context, agentlab.Pair) (int, error) {
			begun <- struct{}{}
			<-release
			return 1, nil
		})
		c := behindRouters(t, 6, agenttest.Setup(func(_ int, a *agent.Agent) { a.Handle(slow) }))
		relaysOf(t, c, 5, 2)
		relaysOf(t, c, 6, 2)
		c.WaitMembers(t)
		task, err := slow.Task(agentlab.Pair{})
		if err != nil {
			t.Fatal(err)
		}
		run, err := c.Agent(5).Submit(t.Context(), agentlab.Submission(task, tasks.On("n6")))
		if err != nil {
			t.Fatal(err)
		}
		<-begun
		for range 2 { // the active relay, and then its replacement
			c.Kill(relayOfLink(t, c, 5, 6))
			time.Sleep(15 * time.Second)
			relaysOf(t, c, 6, 2)
		}
		close(release)
		r, err := run.Wait(t.Context())
		if err != nil || r[0].State != tasks.StateDone || r[0].Attempt != 1 {
			t.Errorf("the task ended as %+v, %v; want it done by its first attempt", r, err)
		}
		if n := c.Agent(5).Info().Counters["links_dialed"]; n < 3 {
			t.Errorf("%d links were opened; want the first one, and one for each killed relay", n)
		}
	})
}

func TestDistantNodeDoesNotCountAsClosed(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 2, func(t *testing.T, p *agentlab.KeptPool) {
		p.Delay(200 * time.Millisecond)
		far := p.Add(t)
		p.Agent(far).WatchReach()
		time.Sleep(time.Minute)

		if self := p.Agent(far).Self(); self.Closed || self.Relayed {
			t.Errorf("the node is closed: %v, and has relays: %v; want neither", self.Closed, self.Relayed)
		}
	})
}
