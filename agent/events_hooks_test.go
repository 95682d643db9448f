//go:build integration && linux

package agent_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/hook"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

// withHooks gives the first agent hooks. In their commands $D is a directory.
func withHooks(t *testing.T, dir string, lines ...string) agenttest.Option {
	t.Helper()
	var hs []hook.Hook
	for _, line := range lines {
		h, err := hook.Parse(strings.ReplaceAll(line, "$D", dir))
		if err != nil {
			t.Fatal(err)
		}
		hs = append(hs, h)
	}
	return func(i int, cfg *agent.Config) {
		if i == 1 {
			cfg.Hooks = hs
		}
	}
}

func TestHooksRunForMembersAndTasks(t *testing.T) {
	dir := t.TempDir()
	c := agenttest.Loopback(t, 1, withHooks(t, dir,
		`workerAvailable=echo "$SCAGENT_MEMBER_NAME seen by $SCAGENT_NODE $SCAGENT_NODE_ID" >>$D/members`,
		`workerUnavailable=echo "$SCAGENT_MEMBER_NAME" >>$D/gone`,
		`task=echo "$SCAGENT_TASK_STATE $SCAGENT_TASK_WORKER $SCAGENT_TASK_KIND $SCAGENT_TASK_RUN_ID" >>$D/tasks; cat >>$D/json`))
	n1 := c.Agent(1)
	// Hooks also get the events from the start of the agent.
	agentlab.AwaitLine(t, dir+"/members", "n1 seen by n1 "+n1.Self().ID)
	c.Add(t)
	c.WaitMembers(t)
	agentlab.AwaitLine(t, dir+"/members", "n2 seen by n1 "+n1.Self().ID)
	run, err := n1.Submit(t.Context(), agentlab.Submission(tasks.Task{Kind: tasks.Command, Argv: []string{"true"}}, tasks.On("n2")))
	if err != nil {
		t.Fatal(err)
	}
	agentlab.AwaitLine(t, dir+"/tasks", "done n2 command "+run.ID().String())
	var e api.Event
	b, err := os.ReadFile(dir + "/json")
	if err != nil {
		t.Fatal(err)
	}
	line, _, _ := strings.Cut(string(b), "\n")
	if err := json.Unmarshal([]byte(line), &e); err != nil || e.Event != "task" || e.Task.Run != run.ID() {
		t.Errorf("the command read %q, %v, want an event of the run", line, err)
	}
	if err := c.Agent(2).Leave(t.Context()); err != nil {
		t.Fatal(err)
	}
	agentlab.AwaitLine(t, dir+"/gone", "n2")
	if n := n1.Info().Counters["hook_runs"]; n < 4 {
		t.Errorf("info counts %d runs, want at least 4", n)
	}
}

func TestHookAnswersRequests(t *testing.T) {
	c := agenttest.Loopback(t, 2, withHooks(t, t.TempDir(), `build.*=echo "$SCAGENT_NODE $SCAGENT_EVENT $SCAGENT_EVENT_DATA"`))
	e := api.Event{Event: "build.state", From: "n2", FromID: c.Agent(2).Self().ID, Request: true}
	d, ok, err := c.Agent(1).AnswerHook(t.Context(), e)
	if b, _ := json.Marshal(d); !ok || err != nil || string(b) != `"n1 build.state "` {
		t.Errorf("the answer is %s, %v, %v", b, ok, err)
	}
	e.Event = "other"
	for i := 1; i <= 2; i++ {
		if _, ok, err := c.Agent(i).AnswerHook(t.Context(), e); ok || err != nil {
			t.Errorf("n%d without such a hook answers: %v, %v", i, ok, err)
		}
	}
}

func TestHooksEndWithAgent(t *testing.T) {
	dir := t.TempDir()
	marker := fmt.Sprintf("65432.%07d", os.Getpid())
	// An agent without the worker role has hooks too.
	c := agenttest.Loopback(t, 1, withHooks(t, dir, `**=(setsid sleep `+marker+` &) ; echo up >>$D/up; exec sleep `+marker),
		agenttest.Option(func(_ int, cfg *agent.Config) {
			cfg.Roles, cfg.StateDir, cfg.Temporary = []membership.Role{membership.RoleMaster}, dir+"/state", false
		}))
	agentlab.AwaitLine(t, dir+"/up", "up")
	if err := c.Agent(1).Close(); err != nil {
		t.Error(err)
	}
	files, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, f := range files {
		if b, _ := os.ReadFile(f); strings.Contains(string(b), marker) {
			t.Errorf("%q is left", b)
		}
	}
	if left, err := os.ReadDir(dir + "/state/hooks"); err != nil || len(left) > 0 {
		t.Errorf("left in the state directory: %v, %v", left, err)
	}
	if _, ok, err := c.Agent(1).AnswerHook(t.Context(), api.Event{Event: "a", Request: true}); !ok || err == nil {
		t.Errorf("a closed agent answers: %v, %v", ok, err)
	}
}

func TestInvalidHooks(t *testing.T) {
	for want, change := range map[string]func(*agent.Config){
		`agent: hook "a*=x": invalid event name`:                      func(c *agent.Config) { c.Hooks = []hook.Hook{{Pattern: "a*", Command: "x"}} },
		`agent: invalid HookTimeout 0s: expected a positive duration`: func(c *agent.Config) { c.HookTimeout = 0 },
	} {
		cfg := agent.DefaultConfig()
		change(&cfg)
		if _, err := agent.New(cfg); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("New = %v, want %q", err, want)
		}
	}
}

// The program answers a request from the bus before its hooks do. Requests that the program
// does not answer go to the hooks.
func TestHookAnswersOtherNodes(t *testing.T) {
	c := agenttest.Loopback(t, 2, agenttest.Option(func(i int, cfg *agent.Config) {
		if i == 2 {
			cfg.Hooks = []hook.Hook{{Pattern: "ask.*", Command: `echo "{\"from\":\"$SCAGENT_EVENT_FROM\",\"data\":$SCAGENT_EVENT_DATA}"`}}
		}
	}), agenttest.Setup(func(i int, a *agent.Agent) {
		a.Answer("ask.go", func(context.Context, agent.Event) (any, error) { return "go", nil })
	}))
	c.WaitMembers(t)
	for name, want := range map[string]string{"ask.hook": `{"from":"n1","data":7}`, "ask.go": `"go"`} {
		replies, err := c.Agent(1).Request(t.Context(), tasks.On("n2"), name, 7)
		if err != nil {
			t.Fatal(err)
		}
		for r := range replies {
			var got json.RawMessage
			if v := any(nil); r.Err == nil {
				if err := r.Decode(&v); err != nil {
					t.Fatal(err)
				}
				got, _ = json.Marshal(v)
			}
			if !jsonEqual(got, want) {
				t.Errorf("%s: n2 replies %s, %v; want %s", name, got, r.Err, want)
			}
		}
	}
}

func jsonEqual(got []byte, want string) bool {
	var a, b any
	return json.Unmarshal(got, &a) == nil && json.Unmarshal([]byte(want), &b) == nil && reflect.DeepEqual(a, b)
}

func TestRestartDoesNotRepeatHooks(t *testing.T) {
	dir := t.TempDir()
	onlyMaster := agenttest.Option(func(_ int, cfg *agent.Config) { cfg.Roles = []membership.Role{membership.RoleMaster} })
	c := agenttest.Loopback(t, 2, agenttest.KeepState(t), onlyMaster, withHooks(t, dir, `deploy.*=echo $SCAGENT_EVENT >>$D/runs`))
	c.WaitMembers(t)

	send := func(from int, event string) {
		t.Helper()
		if err := c.Agent(from).Send(t.Context(), tasks.Target{All: true}, event, nil); err != nil {
			t.Fatal(err)
		}
		agentlab.AwaitLine(t, dir+"/runs", event)
	}
	restart := func(i int) {
		t.Helper()
		if err := c.Agent(i).Stop(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.Restart(t, i)
		c.WaitMembers(t)
	}

	send(2, "deploy.first")
	send(1, "deploy.own")

	restart(1)
	send(2, "deploy.second")
	send(1, "deploy.own2")

	// The sender numbers its events from 1 again.
	restart(2)
	send(2, "deploy.third")

	const want = "deploy.first\ndeploy.own\ndeploy.second\ndeploy.own2\ndeploy.third\n"
	if got, err := os.ReadFile(dir + "/runs"); string(got) != want {
		t.Errorf("the hook has run for %q, %v; want %q", got, err, want)
	}
}
