package agentlab

import (
	"fmt"
	"slices"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/membership"
)

// keptPatience bounds the wait for an election or for gossip. It includes several push/pulls, which repair lost gossip.
const keptPatience = 3 * time.Minute

// Await waits until check returns nil.
func (p *KeptPool) Await(check func() error) {
	p.T.Helper()
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		err := check()
		if err == nil {
			return
		}
		if time.Since(began) > keptPatience {
			p.T.Fatal(err)
		}
	}
}

// awaitViews waits until check returns nil for the member list of each running agent.
func (p *KeptPool) awaitViews(check func([]membership.Member) error) {
	p.T.Helper()
	p.Await(func() error {
		for i := 1; i <= p.Len(); i++ {
			if p.Agent(i) == nil {
				continue
			}
			if err := check(p.Agent(i).Members()); err != nil {
				return fmt.Errorf("n%d: %w", i, err)
			}
		}
		return nil
	})
	synctest.Wait() // let the agents react to their member lists
}

// awaitAnnounced waits until every agent lists the keepers in k, and sees the keepers' node "pool"
// alive on the leader's host.
func (p *KeptPool) awaitAnnounced(k api.Keepers) {
	p.T.Helper()
	leader := slices.IndexFunc(k.Keepers, func(h api.Keeper) bool { return h.State == api.KeeperLeader })

	p.awaitViews(func(members []membership.Member) error {
		pool, _ := jobs.PoolOf(members)
		for i, h := range k.Keepers {
			at := slices.IndexFunc(members, func(m membership.Member) bool { return m.ID == h.ID })
			switch {
			case h.State == api.KeeperAway:
			case at < 0 || !members[at].Traits.Has(membership.Keeper):
				return fmt.Errorf("%s is not listed as a keeper", h.Name)
			case i == leader && (pool.Status != membership.Alive || pool.AddrPort.Addr() != members[at].AddrPort.Addr()):
				return fmt.Errorf("the member pool is %q at %v, want it alive on %s", pool.Status, pool.AddrPort, h.Name)
			}
		}
		return nil
	})
}

// AwaitLeader waits until the keepers have a leader that runs their node "pool", and all agents
// know it.
func (p *KeptPool) AwaitLeader() {
	p.T.Helper()
	var k api.Keepers
	p.Await(func() error {
		k = p.Agent(1).Keepers(p.T.Context())
		if !k.Running {
			return fmt.Errorf("the keepers are %+v, want a leader", k)
		}
		return nil
	})
	p.awaitAnnounced(k)
}

// AwaitOnlyKeepers waits until the agents list exactly these hosts as keepers. The names must be sorted.
func (p *KeptPool) AwaitOnlyKeepers(want ...string) {
	p.T.Helper()
	p.awaitViews(func(members []membership.Member) error {
		var got []string
		for _, m := range members {
			if m.Traits.Has(membership.Keeper) {
				got = append(got, m.Name)
			}
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("the keepers are %q, want %q", got, want)
		}
		return nil
	})
}

// AwaitSets waits until every agent sees n sets of keepers, each with a live node "pool".
func (p *KeptPool) AwaitSets(n int) {
	p.T.Helper()
	p.awaitViews(func(members []membership.Member) error {
		pools := jobs.PoolsOf(members)
		isAway := func(m membership.Member) bool { return m.Status != membership.Alive }
		if len(pools) != n || slices.ContainsFunc(pools, isAway) {
			return fmt.Errorf("the members pool are %+v, want %d that are alive", pools, n)
		}
		return nil
	})
}

// AwaitNoKeepers waits until the i-th agent reports neither keepers nor a problem.
func (p *KeptPool) AwaitNoKeepers(i int) {
	p.T.Helper()
	p.Await(func() error {
		if k := p.Agent(i).Keepers(p.T.Context()); len(k.Keepers) > 0 || k.Problem != "" {
			return fmt.Errorf("the keepers of n%d are %+v, want none", i, k)
		}
		return nil
	})
}
