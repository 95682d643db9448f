package agent_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
)

// gate is a function that counts its calls and blocks them until it is opened.
type gate struct {
	let chan struct{}

	mu    sync.Mutex
	begun int
}

func (*gate) FuncName() string { return "gate" }

func (g *gate) Handler() tasks.Handler {
	return func(ctx context.Context, a *tasks.Attempt, _ []byte, _ tasks.Encoding) ([]byte, error) {
		g.mu.Lock()
		g.begun++
		g.mu.Unlock()
		select {
		case <-g.let:
			return nil, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// A node with a copy of the state directory of a live node takes a new identity. It does not
// run the copied queue, which another agent can adopt.
func TestCopiedStateDirectoryGetsNewIdentity(t *testing.T) {
	t.Parallel()
	g := &gate{let: make(chan struct{})}
	dir := t.TempDir()
	state := func(i int) string { return filepath.Join(dir, fmt.Sprint(i)) }
	c := agenttest.New(t, 2, agenttest.Setup(func(_ int, a *agent.Agent) { a.Handle(g) }), agenttest.Option(func(i int, cfg *agent.Config) {
		if i > 1 {
			cfg.StateDir, cfg.Temporary = state(i), false
		}
	}))
	c.WaitMembers(t)
	s := submission(tasks.Task{Kind: tasks.Function, Name: "gate"}, tasks.On("n1"))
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
	g.mu.Lock()
	if g.begun != 2 {
		t.Errorf("%d tasks have begun, want the 2 for which n1 has slots", g.begun)
	}
	g.mu.Unlock()
	close(g.let)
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

// An agent starts at once although its state directory comes from another host. It works for others, but its
// queue and new submissions wait until it has looked for that host.
func TestMovedQueueWaitsForSearch(t *testing.T) {
	defer agent.LookForOriginal(time.Hour)()
	g, state := &gate{let: make(chan struct{})}, t.TempDir()
	c := agenttest.New(t, 2, agenttest.Setup(func(_ int, a *agent.Agent) { a.Handle(g) }), agenttest.Option(func(i int, cfg *agent.Config) {
		if i == 2 {
			cfg.StateDir, cfg.Temporary = state, false
		}
	}))
	c.WaitMembers(t)
	submit := func(from int, to string) (*master.Run, error) {
		return c.Agent(from).Submit(t.Context(), submission(tasks.Task{Kind: tasks.Function, Name: "gate"}, tasks.On(to)))
	}
	var last *master.Run
	for range 3 { // n1 has 2 slots
		var err error
		if last, err = submit(2, "n1"); err != nil {
			t.Fatal(err)
		}
	}
	c.Kill(2)
	close(g.let)
	if err := os.WriteFile(filepath.Join(state, "host"), []byte(`{"machine":"another","cards":["02:00:00:00:00:01"]}`), 0o600); err != nil {
		t.Fatal(err)
	}

	c.Restart(t, 2)
	refused := make(chan error)
	go func() {
		_, err := submit(2, "n1")
		refused <- err
	}()
	other, err := submit(1, "n2")
	if err == nil {
		_, err = other.Wait(t.Context())
	}
	if err != nil {
		t.Errorf("a task of another node during the search: %v", err)
	}
	if st := c.Agent(2).Tasks(last.ID(), nil, 1); len(st) != 1 || st[0].State != tasks.StateQueued {
		t.Errorf("during the search, the last task in the queue is %+v", st)
	}
	c.Kill(2)
	if err := <-refused; !errors.Is(err, master.ErrClosed) {
		t.Errorf("a submission during the search = %v, want that it waits until Close", err)
	}

	agent.LookForOriginal(0)
	c.Restart(t, 2)
	run, err := c.Agent(2).Run(last.ID())
	if err != nil {
		t.Fatal(err)
	}
	if rs, err := run.Wait(t.Context()); err != nil || rs[0].State != tasks.StateDone {
		t.Errorf("after the search, the last task in the queue ended as %+v, %v", rs, err)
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
