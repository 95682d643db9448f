package agentlab

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/tasks"
)

// RemovalPool is a secured pool whose agents keep their state.
type RemovalPool struct {
	*agenttest.Cluster
	t    *testing.T
	Old  *secret.Secret
	File func(i int) string
}

// InRemovalPool runs test in a pool of n agents. The agents listed in tokens have only a worker
// token.
func InRemovalPool(t *testing.T, n int, tokens []int, test func(t *testing.T, p *RemovalPool), options ...any) {
	synctest.Test(t, func(t *testing.T) {
		p := &RemovalPool{t: t, Old: secret.New()}
		option, file := SecretFiles(t, p.Old, tokens...)
		p.File = file
		p.Cluster = agenttest.New(t, n, append(options, option, agenttest.KeepState(t), agenttest.Setup(WithAdd))...)
		p.WaitMembers(t)
		time.Sleep(5 * time.Second) // the agents store each other's keys
		test(t, p)
	})
}

func (p *RemovalPool) Remove(on int, hosts ...string) api.Removal {
	p.t.Helper()
	r, err := ClientOf(p.t, p.Cluster, on).Remove(p.t.Context(), api.RemoveRequest{Hosts: hosts})
	if err != nil {
		p.t.Fatal(err)
	}
	return r
}

func (p *RemovalPool) Chain(i int) secret.Chain {
	p.t.Helper()
	c, err := secret.Load(p.File(i))
	if err != nil {
		p.t.Fatal(err)
	}
	return c
}

func (p *RemovalPool) Save(i int, c secret.Chain) {
	p.t.Helper()
	if err := c.Save(p.File(i)); err != nil {
		p.t.Fatal(err)
	}
}

func (p *RemovalPool) Rotate(i int, grace time.Duration) {
	p.t.Helper()
	c, err := p.Chain(i).Rotate(time.Now(), grace)
	if err != nil {
		p.t.Fatal(err)
	}
	p.Save(i, c)
	time.Sleep(15 * time.Second)
}

// WantPool checks that the given agents, and no others, have n1's current secret, and that they run
// tasks for n1.
func (p *RemovalPool) WantPool(members ...int) {
	p.t.Helper()
	current := p.Chain(1).Current()
	for i := 1; i <= p.Len(); i++ {
		want := slices.Contains(members, i)
		if got := p.Chain(i).Has(current); got != want {
			p.t.Fatalf("n%d has the secret of n1: %t, want %t", i, got, want)
		}
		if !want {
			continue
		}
		if _, err := Add.Call(p.t.Context(), p.Agent(1), tasks.On(fmt.Sprint("n", i)), Pair{1, 2}); err != nil {
			p.t.Errorf("a task on n%d: %v", i, err)
		}
	}
}

// Isolate cuts agent i off from the others listed, and returns a function that reconnects it.
func (p *RemovalPool) Isolate(i int, others ...int) (heal func()) {
	for _, j := range others {
		p.Cut(i, j)
	}
	return func() {
		for _, j := range others {
			p.Heal(i, j)
		}
	}
}

func (p *RemovalPool) Diagnose(on int, addrs ...string) api.Diagnosis {
	p.t.Helper()
	d, err := p.Agent(on).Diagnose(p.t.Context(), addrs)
	if err != nil {
		p.t.Fatal(err)
	}
	return d
}

// Split lets n1 remove n3 and n2 remove n4, before either learns of the other removal.
func (p *RemovalPool) Split() {
	heal := p.Isolate(2, 1, 4)
	p.Remove(1, "n3")
	p.Remove(2, "n4")
	heal()
	time.Sleep(2 * time.Minute)
}

func (p *RemovalPool) WantNoSplit(hosts ...int) {
	p.t.Helper()
	isSplit := func(f api.Finding) bool { return f.Cause == api.CauseSplit }
	for _, i := range hosts {
		if d := p.Diagnose(i); slices.ContainsFunc(d.Findings, isSplit) {
			p.t.Errorf("n%d finds %+v, want no split", i, d.Findings)
		}
	}
}
