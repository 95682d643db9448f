// Package agenttest runs a pool of agents inside a test, for programs that embed an agent and for
// scagent's own tests.
//
// [New] starts a [Cluster] on an in-memory network. Register functions with a [Setup], and submit
// work through [Cluster.Agent]:
//
//	c := agenttest.New(t, 3, agenttest.Setup(func(i int, a *agent.Agent) {
//		a.Handle(double) // a function from tasks.NewFunc
//	}))
//	c.WaitMembers(t)
//
//	c.Kill(2)
//	n, err := double.Call(t.Context(), c.Agent(1), tasks.Any(), 21)
//
// Inject faults with [Cluster.Kill], [Cluster.Cut] and [Cluster.Delay]. Pass [KeepState] to New if
// agents should keep their identities and jobs across [Cluster.Restart]. New also works inside a
// testing/synctest bubble, where waiting takes no real time.
//
// [Loopback] starts a cluster on real sockets of 127.0.0.1 instead. Both use a random cluster name,
// no multicast and a secret of their own, so they never join a real pool or touch the user's secret.
// An [Option] can set another secret, or Config.Open.
package agenttest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
)

// Option changes the configuration of the i-th agent before it is created. Agents are numbered from
// 1. Pass an Option to New or Loopback.
type Option func(i int, cfg *agent.Config)

// KeepState returns an Option that gives each agent a state directory for the duration of the test,
// so that it keeps its node ID and its jobs across Restart.
func KeepState(t testing.TB) Option {
	dir := t.TempDir()
	return func(_ int, cfg *agent.Config) { cfg.StateDir = filepath.Join(dir, cfg.Name) }
}

// Setup is called with the i-th agent just before it starts, for example to call Agent.Handle. Pass
// a Setup to New or Loopback.
type Setup func(i int, a *agent.Agent)

// Cluster is a pool of agents for a test. The agents are numbered from 1, and named n1, n2 and so
// on. On the in-memory network, their addresses are 10.0.0.1, 10.0.0.2 and so on.
type Cluster struct {
	// Net is the in-memory network, which offers more faults than Cluster's methods. It is nil in a
	// cluster from Loopback.
	Net *memnet.Network

	name       string
	secretFile string
	options    []Option
	setups     []Setup

	mu     sync.Mutex
	agents []*agent.Agent // an element is nil if the agent does not run
}

// New starts n agents on an in-memory network, and closes them when the test ends. The agents join
// each other; call WaitMembers to wait for that. Each has agent.DefaultConfig with two slots, is
// temporary, and logs to t.
//
// Each element of opts must be an Option, a Setup, or a function with the signature of either. New
// fails the test if it is anything else, or if an agent can't start.
func New(t testing.TB, n int, opts ...any) *Cluster {
	t.Helper()
	return start(t, memnet.New(), n, opts)
}

// Loopback is like New, but the agents listen on free ports of 127.0.0.1. Don't call Cut, Heal,
// Reset or Delay on its cluster, because they need the in-memory network.
func Loopback(t testing.TB, n int, opts ...any) *Cluster {
	t.Helper()
	return start(t, nil, n, opts)
}

func start(t testing.TB, network *memnet.Network, n int, opts []any) *Cluster {
	t.Helper()

	c := &Cluster{Net: network, name: "test-" + rand.Text()[:12], secretFile: newSecretFile(t)}
	for _, o := range opts {
		switch o := o.(type) {
		case Option:
			c.options = append(c.options, o)
		case func(int, *agent.Config):
			c.options = append(c.options, o)
		case Setup:
			c.setups = append(c.setups, o)
		case func(int, *agent.Agent):
			c.setups = append(c.setups, o)
		default:
			t.Fatalf("agenttest: invalid option of type %T: expected an agenttest.Option or an agenttest.Setup", o)
		}
	}

	t.Cleanup(c.close)
	for range n {
		c.Add(t)
	}
	return c
}

// newSecretFile writes a secret that several hosts share. As with a default secret, root's tasks run
// as nobody on a real network.
func newSecretFile(t testing.TB) string {
	t.Helper()

	file := filepath.Join(t.TempDir(), "secret")
	err := errors.Join(
		os.WriteFile(file, secret.Chain{{Secret: secret.New()}}.Text(), 0o600),
		os.WriteFile(file+secret.UnaskedSuffix, nil, 0o600),
	)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// Host returns the IP address of the i-th agent's host.
func (c *Cluster) Host(i int) string {
	if c.Net == nil {
		return "127.0.0.1"
	}
	i--
	return fmt.Sprintf("10.0.%d.%d", i/250, i%250+1)
}

// Add starts another agent with the cluster's options, and returns its number. It fails the test if
// the agent can't start.
func (c *Cluster) Add(t testing.TB) int {
	t.Helper()

	c.mu.Lock()
	i := len(c.agents) + 1
	c.agents = append(c.agents, nil)
	c.mu.Unlock()

	c.Restart(t, i)
	return i
}

// Restart starts the i-th agent again after it was killed or closed, and fails the test if it
// can't. The new agent has the same name and, on the in-memory network, the same address. It gets a
// new node ID unless the cluster uses KeepState.
func (c *Cluster) Restart(t testing.TB, i int) {
	t.Helper()

	cfg := agent.DefaultConfig()
	cfg.Name = fmt.Sprintf("n%d", i)
	cfg.Cluster = c.name
	cfg.Temporary = true
	cfg.Multicast = false
	cfg.Slots = 2
	cfg.TellsTrust = true
	cfg.Logger = log.New(logTo{t, cfg.Name}, "", 0)

	cfg.Bind = c.Host(i) + ":0"
	if c.Net != nil {
		cfg.Bind = c.Host(i) + ":44201"
		cfg.Network = c.Net.Host(c.Host(i))
	}

	others := slices.DeleteFunc(c.running(), func(a *agent.Agent) bool { return a == c.Agent(i) })
	if len(others) > 0 {
		cfg.Join = []string{others[0].Self().AddrPort.String()}
	}

	for _, f := range c.options {
		f(i, &cfg)
	}

	switch {
	case cfg.SecretFile != "" || cfg.NewSecretFile != "":
	case cfg.Open || cfg.Insecure:
		cfg.NewSecretFile = c.secretFile + "-none" // or the user's secret would forbid an open pool
	default:
		cfg.SecretFile = c.secretFile
	}

	a, err := agent.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range c.setups {
		f(i, a)
	}

	if err := a.Start(t.Context()); err != nil {
		t.Fatal(err)
	}

	c.mu.Lock()
	c.agents[i-1] = a
	c.mu.Unlock()
}

// running returns the agents that were not killed.
func (c *Cluster) running() []*agent.Agent {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(c.agents), func(a *agent.Agent) bool { return a == nil })
}

// Len returns the number of agents, including killed ones.
func (c *Cluster) Len() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.agents)
}

// Agent returns the i-th agent, or nil if it was killed.
func (c *Cluster) Agent(i int) *agent.Agent {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.agents[i-1]
}

// Kill closes the i-th agent without telling the other members, so they see it fail. On the
// in-memory network, it first resets the host's connections, as if the process had been killed with
// SIGKILL.
func (c *Cluster) Kill(i int) {
	c.mu.Lock()
	a := c.agents[i-1]
	c.agents[i-1] = nil
	c.mu.Unlock()

	if c.Net != nil {
		c.Net.Host(c.Host(i)).Kill()
	}
	if a != nil {
		a.Close()
	}
}

// Cut stops all traffic between agents i and j, in both directions, until Heal is called. It needs
// a cluster from New.
func (c *Cluster) Cut(i, j int) { c.Net.Cut(c.Host(i), c.Host(j)) }

// Heal restores the traffic between agents i and j after Cut. It needs a cluster from New.
func (c *Cluster) Heal(i, j int) { c.Net.Heal(c.Host(i), c.Host(j)) }

// Reset breaks every connection between agents i and j. They keep running, and can connect again.
// It needs a cluster from New.
func (c *Cluster) Reset(i, j int) { c.Net.Reset(c.Host(i), c.Host(j)) }

// Delay sets the one-way latency between all hosts, which is 0 by default. It needs a cluster from
// New.
func (c *Cluster) Delay(d time.Duration) { c.Net.SetDelay(d) }

// WaitMembers waits until every running agent sees all the others as alive, and knows their data
// and functions. It fails the test after a minute.
func (c *Cluster) WaitMembers(t testing.TB) {
	t.Helper()
	want := len(c.running())
	deadline := time.Now().Add(time.Minute)

	for i := 1; i <= c.Len(); i++ {
		a := c.Agent(i)
		if a == nil {
			continue
		}

		for {
			n := countAlive(a)
			if n >= want {
				break
			}

			if time.Now().After(deadline) {
				t.Fatalf("agent n%d sees %d of %d members alive after a minute: %v", i, n, want, a.Members())
			}
			time.Sleep(5 * time.Millisecond) // Agent.AwaitMembers would also count suspect members
		}
	}
}

// countAlive returns the number of members that an agent sees as alive, and whose documents it knows.
func countAlive(a *agent.Agent) (n int) {
	for _, m := range a.KnownMembers() {
		if m.Status == membership.Alive && m.DocumentKnown {
			n++
		}
	}
	return n
}

func (c *Cluster) close() {
	var wg sync.WaitGroup
	for _, a := range c.running() {
		wg.Go(func() { a.Close() })
	}
	wg.Wait()

	if inBubble() {
		time.Sleep(probeTime)
	}
}

// probeTime is how long memberlist may still probe a closed node after its own shutdown. It offers no
// way to wait for these probes.
const probeTime = 30 * time.Second

// inBubble reports whether the test runs in a synctest bubble. A bubble must not end before all of its
// goroutines have. Its clock starts in the year 2000, unlike that of a real machine.
func inBubble() bool { return time.Now().Year() == 2000 }

// Dialer returns a function that opens a connection to the i-th agent's port, from the j-th agent's
// host.
func (c *Cluster) Dialer(i, j int) func(context.Context) (net.Conn, error) {
	addr := c.Agent(i).Self().AddrPort.String()
	if c.Net == nil {
		return func(ctx context.Context) (net.Conn, error) { return new(net.Dialer).DialContext(ctx, "tcp", addr) }
	}
	h := c.Net.Host(c.Host(j))
	return func(ctx context.Context) (net.Conn, error) { return h.Dial(ctx, addr) }
}

// logTo writes the log of an agent to the log of the test, without debug lines.
type logTo struct {
	t    testing.TB
	name string
}

func (l logTo) Write(p []byte) (int, error) {
	if !strings.HasPrefix(string(p), "[DEBUG]") {
		l.t.Logf("%s: %s", l.name, strings.TrimRight(string(p), "\n"))
	}
	return len(p), nil
}
