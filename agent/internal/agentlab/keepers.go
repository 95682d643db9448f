package agentlab

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

// KeptPool is a secured pool for testing keepers. n1 and n2 are workers, and the other agents are
// only masters.
type KeptPool struct {
	*agenttest.Cluster
	T *testing.T

	Mu      sync.Mutex
	Started map[int]int // how often the function nap has started, by input
	Last    time.Time   // when nap last started
}

func InKeptPool(t *testing.T, n int, test func(t *testing.T, p *KeptPool), opts ...any) {
	synctest.Test(t, func(t *testing.T) {
		p := &KeptPool{T: t, Started: map[int]int{}}
		nap := tasks.NewFunc("nap", func(_ context.Context, n int) (string, error) {
			p.Mu.Lock()
			p.Started[n]++
			p.Last = time.Now()
			p.Mu.Unlock()
			time.Sleep(time.Second)
			if n < 0 { // return a result that is too large for a message
				return strings.Repeat("x", 2*tasks.MaxValueBytes), nil
			}
			return "", nil
		})
		withSecret, _ := SecretFiles(t, secret.New())
		roles := func(i int, cfg *agent.Config) {
			if i > 2 {
				cfg.Roles = []membership.Role{membership.RoleMaster}
			}
		}
		p.Cluster = agenttest.New(t, n, append([]any{withSecret, roles, func(_ int, a *agent.Agent) { a.Handle(nap) }}, opts...)...)
		p.WaitMembers(t)
		test(t, p)
	})
}

// Keep makes hosts the pool's keepers, and waits until they are all up to date.
func (p *KeptPool) Keep(hosts ...string) api.Keepers {
	p.T.Helper()
	if err := p.Agent(1).Keep(p.T.Context(), api.KeepRequest{Hosts: hosts}); err != nil {
		p.T.Fatal(err)
	}
	return p.AwaitKeepers(len(hosts))
}

func (p *KeptPool) AwaitKeepers(n int) (k api.Keepers) {
	p.T.Helper()
	for range 300 {
		k = p.Agent(1).Keepers(p.T.Context())
		if k.Running && len(k.Keepers) == n && !slices.ContainsFunc(k.Keepers, func(k api.Keeper) bool { return k.Lacks != "" }) {
			time.Sleep(time.Second) // let the keepers' node "pool" connect to the workers
			p.awaitAnnounced(k)
			return k
		}
		time.Sleep(100 * time.Millisecond)
	}
	p.T.Fatalf("the keepers are %+v", k)
	return k
}

// Leader returns the number of the agent that leads the keepers.
func (p *KeptPool) Leader(k api.Keepers) int {
	return int(k.Keepers[slices.IndexFunc(k.Keepers, func(k api.Keeper) bool { return k.State == api.KeeperLeader })].Name[1] - '0')
}

// SwitchOff kills host i without telling its peers, as a power cut would.
func (p *KeptPool) SwitchOff(i int) {
	p.Net.Host(p.Host(i)).Vanish()
	p.Kill(i)
}

func NapTask(n int) api.TaskSpec {
	arg, _ := json.Marshal(n)
	return api.TaskSpec{Kind: tasks.Function, Name: "nap", Args: []json.RawMessage{arg}}
}

// HandOver submits n detached tasks.
func (p *KeptPool) HandOver(c *client.Client, n int) api.Submitted {
	p.T.Helper()
	s, err := c.HandOver(p.T.Context(), api.BatchRequest{}, func(send func(any) error) (err error) {
		for i := 0; i < n && err == nil; i++ {
			err = send(&api.BatchTask{TaskSpec: NapTask(i)})
		}
		return err
	})
	if err != nil {
		p.T.Fatal(err)
	}
	return s
}

// AwaitDone waits until all n tasks of a run are done, and checks that each has started once.
func (p *KeptPool) AwaitDone(run tasks.ID, n int) {
	p.T.Helper()
	c := ClientOf(p.T, p.Cluster, 1)
	var o api.RunOverview
	var err error
	for i := 0; i < 600 && o.FinishedAt == nil; i++ {
		time.Sleep(time.Second)
		o, err = c.Run(p.T.Context(), run)
	}
	if o.Done != n {
		p.T.Fatalf("the run is %+v, %v; want %d done", o.RunSummary, err, n)
	}
	p.Mu.Lock()
	defer p.Mu.Unlock()
	for input, times := range p.Started {
		if times != 1 {
			p.T.Errorf("input %d was started %d times", input, times)
		}
	}
}

// MoveApart sets the round-trip time between all hosts, and waits until their idle connections have
// closed.
func (p *KeptPool) MoveApart(roundTrip time.Duration) {
	p.Delay(roundTrip / 2)
	time.Sleep(2 * time.Minute) // longer than HTTP keeps an idle connection
}
