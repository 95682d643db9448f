//go:build integration && linux

package scenarios

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/hook"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
)

func TestSetHooks(t *testing.T) {
	dir := t.TempDir()
	c := agenttest.Loopback(t, 1)
	a := c.Agent(1)
	set := func(line string) {
		t.Helper()
		h, err := hook.Parse(line)
		if err != nil {
			t.Fatal(err)
		}
		if err := a.SetHooks([]hook.Hook{h}, time.Minute); err != nil {
			t.Fatal(err)
		}
	}
	run := func(want string) (id string) {
		t.Helper()
		r, err := a.Submit(t.Context(), agentlab.Submission(tasks.Task{Kind: tasks.Command, Argv: []string{"true"}}, tasks.Target{}))
		if err != nil {
			t.Fatal(err)
		}
		agentlab.AwaitLine(t, dir+"/"+want, r.ID().String()+" done") // its last event
		return r.ID().String()
	}
	set("task=echo $SCAGENT_TASK_RUN_ID $SCAGENT_TASK_STATE >>" + dir + "/first")
	first := run("first")
	set("task=echo $SCAGENT_TASK_RUN_ID $SCAGENT_TASK_STATE >>" + dir + "/second")
	run("second")
	if err := a.SetHooks(nil, time.Minute); err != nil {
		t.Fatal(err)
	}
	if b, err := os.ReadFile(dir + "/second"); err != nil || strings.Contains(string(b), first) {
		t.Errorf("the second hook ran for %s, %v; want nothing of run %s, which ended before", b, err, first)
	}
	if err := a.SetHooks([]hook.Hook{{Pattern: "a*", Command: "x"}}, time.Minute); err == nil {
		t.Error("SetHooks accepted an invalid pattern")
	}
}

func TestSetSlotsAndSetJoin(t *testing.T) {
	t.Parallel()
	c := agenttest.Loopback(t, 2, agenttest.Option(func(_ int, cfg *agent.Config) { cfg.Slots = 1 }))
	c.WaitMembers(t)
	n1, n2 := c.Agent(1), c.Agent(2)
	if err := n2.SetSlots(3); err != nil {
		t.Fatal(err)
	}
	s := agentlab.Submission(tasks.Task{Kind: tasks.Command, Argv: []string{"true"}}, tasks.On("n2"))
	s.Options.Slots = 3
	run, err := n1.Submit(t.Context(), s)
	if err != nil {
		t.Fatal(err)
	}
	if rs, err := run.Wait(t.Context()); err != nil || len(rs) != 1 || rs[0].State != tasks.StateDone {
		t.Errorf("a task of 3 slots on a worker that has them now = %+v, %v", rs, err)
	}
	if err := n2.SetSlots(0); err == nil || !strings.Contains(err.Error(), "expected at least 1") {
		t.Errorf("SetSlots(0) = %v", err)
	}
	if err := n2.SetJoin([]string{"a b"}); err == nil {
		t.Error("SetJoin accepted an invalid address")
	}
	if err := n2.SetJoin(nil); err != nil {
		t.Errorf("SetJoin = %v", err)
	}
	if err := n2.SetRetain(0, 1, 1); err == nil {
		t.Error("SetRetain accepted a time of 0")
	}
	if err := n2.SetRetain(time.Hour, 1, 1<<20); err != nil {
		t.Errorf("SetRetain = %v", err)
	}
}
