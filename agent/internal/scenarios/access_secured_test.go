//go:build integration

package scenarios

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

func TestSecuredPool(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		option, _ := agentlab.SecretFiles(t, secret.New(), 3)
		c := agenttest.New(t, 3, agenttest.Setup(agentlab.WithAdd), option)
		c.WaitMembers(t)
		for i := 1; i <= 2; i++ {
			for _, on := range []string{"n1", "n2", "n3"} {
				if got, err := agentlab.Add.Call(t.Context(), c.Agent(i), tasks.On(on), agentlab.Pair{A: 1, B: 2}); got != 3 || err != nil {
					t.Errorf("n%d calls %s: %d, %v", i, on, got, err)
				}
			}
		}
		if _, err := agentlab.Add.Call(t.Context(), c.Agent(3), tasks.On("n1"), agentlab.Pair{A: 1, B: 2}); !errors.Is(err, agent.ErrWorkerToken) {
			t.Errorf("a worker token submits: %v, want %v", err, agent.ErrWorkerToken)
		}
		if self := c.Agent(3).Self(); self.Has(membership.RoleMaster) {
			t.Error("the holder of a worker token is shown as master")
		}
		info := c.Agent(1).Info()
		if info.Posture != "secured" || !strings.HasPrefix(info.Trust, "any host with the secret can run tasks here") {
			t.Errorf("posture %q, trust %q", info.Posture, info.Trust)
		}
		if n := info.Counters["port_connections_gossip"]; n == 0 || info.Counters["port_connections_tls"] < n {
			t.Errorf("counters %v: gossip came outside TLS", info.Counters)
		}
	})
}

func TestSecuredAgentRequiresTrackerTLS(t *testing.T) {
	option, _ := agentlab.SecretFiles(t, secret.New())
	cfg := agent.DefaultConfig()
	cfg.Temporary, cfg.Multicast, cfg.Bind, cfg.Join = true, false, "127.0.0.1:0", []string{"HTTP://127.0.0.1:1"}
	option(1, &cfg)
	a, err := agent.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if err := a.Start(t.Context()); err == nil || !strings.Contains(err.Error(), "use https") {
		t.Errorf("Start = %v, want that it is to be https", err)
		a.Close()
	}
}

// Nodes with another secret, or without one, neither see the members nor appear there.
func TestStrangersAreRejected(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		option, _ := agentlab.SecretFiles(t, secret.New())
		c := agenttest.New(t, 2, agenttest.Setup(agentlab.WithAdd), option)
		c.WaitMembers(t)
		other, _ := agentlab.SecretFiles(t, secret.New())
		for i, o := range []agenttest.Option{other, agentlab.Open} {
			cfg := agent.DefaultConfig()
			cfg.Name, cfg.Temporary, cfg.Multicast = "stranger", true, false
			cfg.Cluster = c.Agent(1).Info().Cluster
			host := c.Net.Host("10.0.9." + string(rune('1'+i)))
			cfg.Network, cfg.Bind = host, "10.0.9."+string(rune('1'+i))+":44201"
			cfg.Join = []string{c.Agent(1).Self().AddrPort.String()}
			cfg.NewSecretFile = filepath.Join(t.TempDir(), "none")
			o(9, &cfg)
			a, err := agent.New(cfg)
			if err != nil {
				t.Fatal(err)
			}
			if err := a.Start(t.Context()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(20 * time.Second)
			if n := len(a.Members()); n != 1 {
				t.Errorf("the stranger sees %d members, want only itself", n)
			}
			if n := len(c.Agent(1).Members()); n != 2 {
				t.Errorf("the pool has %d members, want 2", n)
			}
			if _, err := c.Agent(2).Join(t.Context(), a.Self().AddrPort.String()); err == nil {
				t.Error("the pool joined the stranger")
			}
			a.Close()
		}
		if got := c.Agent(1).Info().Counters; got["port_refused_handshake"] == 0 || got["port_refused_plain"] == 0 {
			t.Errorf("counters %v: want refused handshakes and plain connections", got)
		}
	})
}

// The secret is replaced under load, and no task fails. A node that was away finds the pool again
// within the grace time. Nodes that still have the old secret afterwards are rejected.
func TestRotationUnderLoad(t *testing.T) {
	suite.Thorough(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		old := secret.New()
		option, path := agentlab.SecretFiles(t, old, 3)
		c := agenttest.New(t, 4, agenttest.Setup(agentlab.WithAdd), option)
		c.WaitMembers(t)
		stop, calls := make(chan struct{}), make(chan int)
		go func() {
			n := 0
			for {
				select {
				case <-stop:
					calls <- n
					return
				default:
				}
				on := []string{"n1", "n2", "n3"}[n%3]
				if _, err := agentlab.Add.Call(t.Context(), c.Agent(1+n%2), tasks.On(on), agentlab.Pair{A: 1, B: 2}); err != nil {
					t.Errorf("call %d on %s: %v", n, on, err)
				}
				n++
				time.Sleep(50 * time.Millisecond)
			}
		}()
		for i := 1; i <= 3; i++ {
			c.Cut(4, i)
		}
		time.Sleep(30 * time.Second) // n4 counts as failed

		const grace = 3 * time.Minute
		chain := secret.Chain{{Secret: secret.New()}, {Secret: old, Until: time.Now().Add(grace)}}
		if err := chain.Save(path(1)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(20 * time.Second)
		for i := 1; i <= 3; i++ {
			got, err := secret.Load(path(i))
			if err != nil || !chain.Has(got.Current()) || got.Current().Cluster() != chain.Current().Cluster() {
				t.Errorf("n%d has the secret %v, %v; want the new one", i, got, err)
			}
			if got != nil && got.Current().Full() == (i == 3) {
				t.Errorf("n%d: whole secret %t", i, got.Current().Full())
			}
		}
		for i := 1; i <= 3; i++ {
			c.Heal(4, i)
		}
		time.Sleep(45 * time.Second)
		if got, err := secret.Load(path(4)); err != nil || got.Current().Cluster() != chain.Current().Cluster() {
			t.Errorf("the node that was away has %v, %v; want the new secret", got, err)
		}
		if _, err := agentlab.Add.Call(t.Context(), c.Agent(1), tasks.On("n4"), agentlab.Pair{A: 1, B: 2}); err != nil {
			t.Errorf("the node that was away does not run tasks: %v", err)
		}
		if _, err := agentlab.Add.Call(t.Context(), c.Agent(4), tasks.On("n1"), agentlab.Pair{A: 1, B: 2}); err != nil {
			t.Errorf("the node that was away cannot submit: %v", err)
		}
		time.Sleep(grace)
		close(stop)
		if n := <-calls; n < 1000 {
			t.Errorf("only %d calls during the rotation", n)
		}

		// A node that was away all the time is rejected now.
		if err := (secret.Chain{{Secret: old}}).Save(path(5)); err != nil {
			t.Fatal(err)
		}
		c.Add(t)
		time.Sleep(20 * time.Second)
		if n := len(c.Agent(5).Members()); n != 1 {
			t.Errorf("with the old secret it sees %d members, want only itself", n)
		}
		if n := len(c.Agent(1).Members()); n != 4 {
			t.Errorf("the pool has %d members, want 4", n)
		}
	})
}

// Nodes accept a secret only from nodes that may submit. Otherwise a node with a worker
// token could replace the secret by its own, and submit tasks.
func TestWorkerTokenCannotReplaceSecret(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		right, own := secret.New(), secret.New()
		option, path := agentlab.SecretFiles(t, right, 3)
		forge := agenttest.Option(func(i int, cfg *agent.Config) {
			chain := secret.Chain{{Secret: own}, {Secret: right.Token(), Until: time.Now().Add(secret.Grace)}}
			if i != 3 {
				return
			}
			if err := chain.Save(cfg.SecretFile); err != nil {
				t.Fatal(err)
			}
		})
		c := agenttest.New(t, 3, agenttest.Setup(agentlab.WithAdd), option, forge)
		time.Sleep(3 * time.Minute) // others ask each minute, and when packets have unknown keys
		if n := len(c.Agent(1).Members()); n != 3 {
			t.Errorf("the pool has %d members, want 3", n)
		}
		for i := 1; i <= 2; i++ {
			got, err := secret.Load(path(i))
			if err != nil || got.Current().Cluster() != right.Cluster() {
				t.Errorf("n%d has %v, %v; want the secret that it was given", i, got, err)
			}
		}
	})
}

// rotated replaces the secret in the file of agent i, as `scagent secret rotate` does.
func rotated(t *testing.T, path string, grace time.Duration) *secret.Secret {
	t.Helper()
	chain, err := secret.Load(path)
	if err == nil {
		chain, err = chain.Rotate(time.Now(), grace)
	}
	if err == nil {
		err = chain.Save(path)
	}
	if err != nil {
		t.Fatal(err)
	}
	return chain.Current()
}

// After concurrent rotations on all hosts, as by a tool, the pool agrees on one of the secrets.
func TestConcurrentRotationsConverge(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		option, path := agentlab.SecretFiles(t, secret.New(), 4)
		c := agenttest.New(t, 4, agenttest.Setup(agentlab.WithAdd), option)
		c.WaitMembers(t)
		for i := 1; i <= 3; i++ {
			rotated(t, path(i), secret.Grace)
		}
		time.Sleep(3 * time.Minute)
		first, err := secret.Load(path(1))
		if err != nil {
			t.Fatal(err)
		}
		for i := 1; i <= 4; i++ {
			got, err := secret.Load(path(i))
			if err != nil || got.Current().Cluster() != first.Current().Cluster() {
				t.Errorf("n%d does not have the secret of n1: %v", i, err)
			}
			if n := len(c.Agent(i).Members()); n != 4 {
				t.Errorf("n%d sees %d members, want 4", i, n)
			}
		}
		for _, m := range c.Agent(1).Members() {
			if m.Status != membership.Alive {
				t.Errorf("%s is %s", m.Name, m.Status)
			}
			if _, err := agentlab.Add.Call(t.Context(), c.Agent(2), tasks.On(m.Name), agentlab.Pair{A: 1, B: 2}); err != nil {
				t.Errorf("a call on %s: %v", m.Name, err)
			}
		}
	})
}

// Without a grace period, nodes with only the old secret are rejected at once and cannot
// fetch the new one. A node that gets the new file is accepted.
func TestRotationWithoutGracePeriod(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		option, path := agentlab.SecretFiles(t, secret.New())
		c := agenttest.New(t, 3, agenttest.Setup(agentlab.WithAdd), option)
		c.WaitMembers(t)
		next := rotated(t, path(1), 0)
		time.Sleep(time.Second)
		b, err := os.ReadFile(path(1))
		if err == nil {
			err = os.WriteFile(path(2), b, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Minute)
		for i, want := range map[int]bool{1: true, 2: true, 3: false} {
			got, err := secret.Load(path(i))
			if err != nil || (got.Current().Cluster() == next.Cluster()) != want {
				t.Errorf("n%d: it has the new secret: %t, %v; want %t", i, !want, err, want)
			}
		}
		if _, err := agentlab.Add.Call(t.Context(), c.Agent(1), tasks.On("n2"), agentlab.Pair{A: 1, B: 2}); err != nil {
			t.Errorf("a call between two nodes with the new secret: %v", err)
		}
		call := func(from int, on string) error {
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			_, err := agentlab.Add.Call(ctx, c.Agent(from), tasks.On(on), agentlab.Pair{A: 1, B: 2})
			return err
		}
		if call(3, "n1") == nil || call(1, "n3") == nil {
			t.Error("calls to or from a node with the old secret succeed")
		}
	})
}

// The expiry of a replaced secret can be set to an earlier time in the file, and stays so
// after a restart.
func TestSecretExpiresEarly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		old := secret.New()
		option, path := agentlab.SecretFiles(t, old)
		c := agenttest.New(t, 1, agenttest.Setup(agentlab.WithAdd), option)
		now := rotated(t, path(1), secret.Grace)
		time.Sleep(20 * time.Second)
		short := secret.Chain{{Secret: now}, {Secret: old, Until: time.Now().Add(time.Minute)}}
		if err := short.Save(path(1)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute + 5*time.Second)
		if err := (secret.Chain{{Secret: old}}).Save(path(2)); err != nil {
			t.Fatal(err)
		}
		c.Add(t)
		time.Sleep(30 * time.Second)
		if n := len(c.Agent(2).Members()); n != 1 {
			t.Errorf("with the expired secret an agent sees %d members, want only itself", n)
		}
	})
}
