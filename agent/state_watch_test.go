//go:build integration

package agent_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
)

// An agent starts at once although its state directory comes from another host. It works for others, but its
// queue and new submissions wait until it has looked for that host.
func TestMovedQueueWaitsForSearch(t *testing.T) {
	defer agent.LookForOriginal(time.Hour)()
	g, state := &agentlab.Gate{Let: make(chan struct{})}, t.TempDir()
	c := agenttest.New(t, 2, agenttest.Setup(func(_ int, a *agent.Agent) { a.Handle(g) }), agenttest.Option(func(i int, cfg *agent.Config) {
		if i == 2 {
			cfg.StateDir, cfg.Temporary = state, false
		}
	}))
	c.WaitMembers(t)
	submit := func(from *agent.Agent, to string) (*master.Run, error) {
		return from.Submit(t.Context(), agentlab.Submission(tasks.Task{Kind: tasks.Function, Name: "gate"}, tasks.On(to)))
	}
	var last *master.Run
	for range 3 { // n1 has 2 slots
		var err error
		if last, err = submit(c.Agent(2), "n1"); err != nil {
			t.Fatal(err)
		}
	}
	c.Kill(2)
	close(g.Let)
	if err := os.WriteFile(filepath.Join(state, "host"), []byte(`{"machine":"another","cards":["02:00:00:00:00:01"]}`), 0o600); err != nil {
		t.Fatal(err)
	}

	c.Restart(t, 2)
	moved, refused := c.Agent(2), make(chan error)
	go func() {
		_, err := submit(moved, "n1")
		refused <- err
	}()
	other, err := submit(c.Agent(1), "n2")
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

func TestAgentWithoutStateRejectsTasks(t *testing.T) {
	t.Cleanup(agent.LookAtHomeEvery(100 * time.Millisecond))
	dir := filepath.Join(t.TempDir(), "state")
	c, book := agentlab.StoredCluster(t, dir, nil)
	a := c.Agent(1)
	if err := os.Rename(dir, dir+".away"); err != nil {
		t.Fatal(err)
	}
	wait := func(available bool) {
		for a.Self().Available != available && t.Context().Err() == nil {
			time.Sleep(10 * time.Millisecond)
		}
	}
	wait(false)
	_, err := a.Submit(t.Context(), agentlab.Submission(tasks.Task{Kind: tasks.Function, Name: "gate"}, tasks.Any()))
	if !errors.Is(err, tasks.ErrNotKept) || !errors.Is(err, home.ErrStateGone) || !strings.Contains(book.String(), dir) {
		t.Errorf("Submit without a state directory = %v, want ErrNotKept; log:\n%s", err, book)
	}
	if err := os.Rename(dir+".away", dir); err != nil {
		t.Fatal(err)
	}
	wait(true)
	if _, err := a.Submit(t.Context(), agentlab.Submission(tasks.Task{Kind: tasks.Function, Name: "gate"}, tasks.Any())); err != nil {
		t.Errorf("Submit when it is there again = %v", err)
	}
}
