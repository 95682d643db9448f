//go:build integration

package scenarios

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
)

// A node with a copy of the state directory of a live node takes a new identity. It does not
// run the copied queue, which another agent can adopt.
func TestCopiedStateDirectoryGetsNewIdentity(t *testing.T) {
	t.Parallel()
	g := &agentlab.Gate{Let: make(chan struct{})}
	dir := t.TempDir()
	state := func(i int) string { return filepath.Join(dir, fmt.Sprint(i)) }
	c := agenttest.New(t, 2, agenttest.Setup(func(_ int, a *agent.Agent) { a.Handle(g) }), agenttest.Option(func(i int, cfg *agent.Config) {
		cfg.SecretFile = agent.DefaultSecretFile() // as for the copy below
		if i > 1 {
			cfg.StateDir, cfg.Temporary = state(i), false
		}
	}))
	c.WaitMembers(t)
	s := agentlab.Submission(tasks.Task{Kind: tasks.Function, Name: "gate"}, tasks.On("n1"))
	s.Options.Attempts = 1
	for range 4 { // n1 has 2 slots
		if _, err := c.Agent(2).Submit(t.Context(), s); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.CopyFS(state(3), os.DirFS(state(2))); err != nil {
		t.Fatal(err)
	}

	cfg := agent.DefaultConfig()
	cfg.Name, cfg.Cluster, cfg.Multicast, cfg.StateDir = "n3", c.Agent(1).Info().Cluster, false, state(3)
	cfg.Bind, cfg.Network = c.Host(3)+":44201", c.Net.Host(c.Host(3))
	cfg.Join = []string{c.Agent(1).Self().AddrPort.String()}
	start := func() (*agent.Agent, error) {
		a, err := agent.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		a.Handle(g)
		t.Cleanup(func() { a.Close() })
		return a, a.Start(t.Context())
	}
	if a, err := start(); !errors.Is(err, agent.ErrCopied) || !a.Copied() {
		t.Fatalf("Start from the copy = %v, want ErrCopied", err)
	}
	a, err := start()
	if err != nil {
		t.Fatalf("second start: %v", err)
	}
	original := c.Agent(2).Self().ID
	if a.Self().ID == original {
		t.Error("the copy has kept the identity")
	}
	if n := len(a.Tasks(tasks.ID{}, nil, 10)); n != 0 {
		t.Errorf("the copy has %d tasks of the copied queue, want none", n)
	}
	g.Mu.Lock()
	if g.Begun != 2 {
		t.Errorf("%d tasks have begun, want the 2 for which n1 has slots", g.Begun)
	}
	g.Mu.Unlock()
	close(g.Let)
	c.Agent(2).Close() // its host does not come back
	a.Close()

	cfg.StateDir = filepath.Join(state(3), "copy-of-"+original)
	if a, err = start(); err != nil {
		t.Fatalf("start from the moved state: %v", err)
	}
	if a.Self().ID != original || len(a.Tasks(tasks.ID{}, nil, 10)) != 4 {
		t.Errorf("adopted: node %s with %d tasks, want %s with 4", a.Self().ID, len(a.Tasks(tasks.ID{}, nil, 10)), original)
	}
}

// A copy that has started before it met the original ends as soon as it does.
func TestRunningCopyAsksForRestart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := agenttest.New(t, 3, agenttest.Option(func(i int, cfg *agent.Config) {
		if i == 1 {
			return
		}
		cfg.StateDir, cfg.Temporary = filepath.Join(dir, fmt.Sprint(i)), false
		if i == 3 { // the key alone does not reveal another host
			key, err := os.ReadFile(filepath.Join(dir, "2", "node.key"))
			if err == nil {
				err = os.Mkdir(cfg.StateDir, 0o700)
			}
			if err == nil {
				err = os.WriteFile(filepath.Join(cfg.StateDir, "node.key"), key, 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}))
	<-c.Agent(3).Done()
	if !c.Agent(3).Copied() || c.Agent(2).Copied() {
		t.Errorf("copied: n3 %t, n2 %t; want only the later one", c.Agent(3).Copied(), c.Agent(2).Copied())
	}
}
