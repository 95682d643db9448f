//go:build integration

package scenarios

import (
	"context"
	"encoding/json"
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
	"github.com/scagent/scagent/agent/internal/state"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/worker"
)

func TestSettingsSurviveRestart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	given := `{"rack":1,"zone":"n"}`
	configure := func(cfg *agent.Config) { cfg.KeepSettings, cfg.Data = true, json.RawMessage(given) }
	c, _ := agentlab.StoredCluster(t, dir, configure)
	if err := errors.Join(c.Agent(1).SetAvailable(false), c.Agent(1).SetData(json.RawMessage(`{"gpu":"a100","rack":5,"zone":"n"}`))); err != nil {
		t.Fatal(err)
	}
	c.Kill(1)
	for _, s := range []struct{ given, data string }{
		{`{"rack":1,"zone":"n"}`, `{"gpu":"a100","rack":5,"zone":"n"}`},
		{`{"rack":2,"zone":"n"}`, `{"gpu":"a100","rack":2,"zone":"n"}`}, // changed keys of the configuration take precedence
		{`{"rack":2}`, `{"gpu":"a100","rack":2}`},
		{`{"rack":2}`, `{"gpu":"a100","rack":2}`},
	} {
		given = s.given
		c, book := agentlab.StoredCluster(t, dir, configure)
		a := c.Agent(1)
		if a.Self().Available || string(a.Data()) != s.data || !strings.Contains(book.String(), "scagent available on") {
			t.Errorf("started with %s: available %t, data %s; want false, %s, and that in the log:\n%s", s.given, a.Self().Available, a.Data(), s.data, book)
		}
		c.Kill(1)
	}
	c, _ = agentlab.StoredCluster(t, dir, configure)
	if err := c.Agent(1).SetAvailable(true); err != nil {
		t.Fatal(err)
	}
	c.Kill(1)
	if c, _ = agentlab.StoredCluster(t, dir, configure); !c.Agent(1).Self().Available {
		t.Error("a worker that was put back is out of use again after a restart")
	}
}

// Programs that embed an agent set the initial state themselves by default.
func TestSettingsAreKeptOnlyOnRequest(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c, _ := agentlab.StoredCluster(t, dir, nil)
	if err := errors.Join(c.Agent(1).SetAvailable(false), c.Agent(1).SetData(json.RawMessage(`1`))); err != nil {
		t.Fatal(err)
	}
	c.Kill(1)
	if c, _ = agentlab.StoredCluster(t, dir, nil); !c.Agent(1).Self().Available || len(c.Agent(1).Data()) > 0 {
		t.Errorf("without KeepSettings the agent has %s, available %t", c.Agent(1).Data(), c.Agent(1).Self().Available)
	}
}

// The agent starts even if a newer version or a user has changed the file.
func TestUnreadableSettingsAreIgnored(t *testing.T) {
	t.Parallel()
	for _, text := range []string{`{"version":2,"available":false,"data":{"a":1}}`, `{"version":2,"available":{"until":3}}`, "[1]", "", "\x00"} {
		dir := t.TempDir()
		path := filepath.Join(dir, "settings.json")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		c, book := agentlab.StoredCluster(t, dir, func(cfg *agent.Config) { cfg.KeepSettings = true })
		if !c.Agent(1).Self().Available || !strings.Contains(book.String(), path) {
			t.Errorf("with %q: available %t, and the log:\n%s", text, c.Agent(1).Self().Available, book)
		}
		c.Kill(1)
	}
}

// Stored data can become too large together with additions of the configuration.
func TestOversizedSettingsAreIgnored(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c, _ := agentlab.StoredCluster(t, dir, func(cfg *agent.Config) { cfg.KeepSettings = true })
	large := strings.Repeat("x", 150<<10)
	if err := c.Agent(1).SetData(json.RawMessage(`{"a":"` + large + `"}`)); err != nil {
		t.Fatal(err)
	}
	c.Kill(1)
	given := json.RawMessage(`{"b":"` + large + `"}`)
	c, _ = agentlab.StoredCluster(t, dir, func(cfg *agent.Config) { cfg.KeepSettings, cfg.Data = true, given })
	if string(c.Agent(1).Data()) != string(given) {
		t.Errorf("the data has %d bytes, want what the configuration says, %d", len(c.Agent(1).Data()), len(given))
	}
}

func TestChangedConfigurationIsMerged(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ set, before, now, want string }{
		{`{"a":1}`, `{"a":1}`, `{"a":1,"b":2}`, `{"a":1,"b":2}`},
		{`{"a":5}`, `{"a":1}`, ``, `{"a":5}`}, // it was set at run time
		{`{"a":1}`, `{"a":1}`, ``, `null`},
		{`{"b":2}`, `{"a":1}`, `{ "a": 1 }`, `{"b":2}`}, // a was removed at run time
		{`{"a":1}`, ``, `[1]`, `[1]`},
		{`7`, ``, ``, `7`},
		{`7`, ``, `{"a":1}`, `{"a":1}`},
		{`{"a":10000000000000000001}`, `{"a":10000000000000000001}`, `{"a":10000000000000000002}`, `{"a":10000000000000000002}`},
	} {
		got := state.MergeData(json.RawMessage(c.set), json.RawMessage(c.before), json.RawMessage(c.now))
		if len(got) == 0 {
			got = json.RawMessage("null")
		}
		if string(got) != c.want {
			t.Errorf("%s was set, the configuration said %q and says %q: %s, want %s", c.set, c.before, c.now, got, c.want)
		}
	}
}

func TestAvailableEndsDrain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := &agentlab.Gate{Let: make(chan struct{})}
		c := agenttest.New(t, 2, agenttest.Setup(func(_ int, a *agent.Agent) { a.Handle(g) }))
		c.WaitMembers(t)
		s := agentlab.Submission(tasks.Task{Kind: tasks.Function, Name: "gate"}, tasks.On("n2"))
		first, err := c.Agent(1).Submit(t.Context(), s)
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		drained := make(chan error, 1)
		go func() { drained <- c.Agent(2).Drain(context.Background()) }()
		time.Sleep(time.Second)
		if err := c.Agent(2).SetAvailable(true); err != nil {
			t.Fatal(err)
		}
		if err := <-drained; !errors.Is(err, worker.ErrResumed) {
			t.Errorf("Drain = %v, want ErrResumed", err)
		}
		time.Sleep(5 * time.Second)
		if i := c.Agent(2).Info(); i.Draining || !i.Available {
			t.Errorf("draining %t, available %t", i.Draining, i.Available)
		}
		second, err := c.Agent(1).Submit(t.Context(), s)
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		close(g.Let)
		for _, run := range []interface {
			Wait(context.Context) ([]tasks.Result, error)
		}{first, second} {
			if rs, err := run.Wait(t.Context()); err != nil || rs[0].State != tasks.StateDone {
				t.Errorf("a task of the worker that drained for a while: %+v, %v", rs, err)
			}
		}
	})
}
