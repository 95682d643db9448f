//go:build integration

package scenarios

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
)

func TestEmbeddedAgentServesOnlyFunctions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := agenttest.New(t, 2, agenttest.Option(func(i int, cfg *agent.Config) { cfg.Policy = agent.EmbeddedConfig().Policy }))
		c.WaitMembers(t)
		s := agentlab.Submission(tasks.Task{Kind: tasks.Command, Argv: []string{"true"}}, tasks.Any())
		s.Options.WaitWorkers = time.Second
		if _, err := c.Agent(1).Submit(t.Context(), s); !errors.Is(err, tasks.ErrNoMatch) {
			t.Errorf("a command: %v, want ErrNoMatch", err)
		}
		if r := ran(t, c, tasks.Task{Kind: tasks.Function, Name: "scagent.noop"}, tasks.On("n2")); r.State != tasks.StateDone {
			t.Errorf("a function is %s: %s", r.State, r.Text)
		}
	})
}

func TestAgentLogsWhatLANMayRun(t *testing.T) {
	for name, c := range map[string]struct {
		cfg  agent.Config
		want bool
	}{"all": {agent.DefaultConfig(), true}, "functions": {agent.EmbeddedConfig(), false}} {
		var log bytes.Buffer
		cfg := c.cfg
		cfg.Bind, cfg.Multicast, cfg.Temporary, cfg.Slog = "127.0.0.1:0", false, true, slog.New(slog.NewTextHandler(&log, nil))
		a, err := agent.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		if err := a.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := a.Stop(t.Context()); err != nil {
			t.Errorf("Stop = %v", err)
		}
		if said := strings.Contains(log.String(), "(to allow only registered functions, use agent.EmbeddedConfig)"); said != c.want {
			t.Errorf("%s: the log has the warning: %v, want %v:\n%s", name, said, c.want, &log)
		}
	}
}

func TestDecodeEventWithoutData(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := agenttest.New(t, 2)
		c.WaitMembers(t)
		var heard, panics atomic.Int32
		stop, err := c.Agent(2).On("build.*", func(e agent.Event) {
			heard.Add(1)
			var v string
			if err := e.Data.Decode(&v); !errors.Is(err, message.ErrNoData) || e.Data.Len() != 0 {
				t.Errorf("Decode = %v, want ErrNoData", err)
			}
			panics.Add(1)
			panic(e.Member.Name) // of an event without a member
		})
		if err != nil {
			t.Fatal(err)
		}
		defer stop()
		for range 2 {
			if err := c.Agent(1).Send(t.Context(), tasks.All(), "build.done", nil); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		if heard.Load() != 2 || panics.Load() != 2 {
			t.Errorf("%d events were heard, want both", heard.Load())
		}
	})
}

func TestStopWaitsForTasks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := agenttest.New(t, 2)
		c.WaitMembers(t)
		run, err := c.Agent(1).Submit(t.Context(), agentlab.Submission(tasks.Task{Kind: tasks.JS, Source: "function(){ return 1 }"}, tasks.On("n2")))
		if err != nil {
			t.Fatal(err)
		}
		if rs, err := run.Wait(t.Context()); err != nil || rs[0].State != tasks.StateDone {
			t.Errorf("the task ended as %v, %v", rs, err)
		}
		if err := c.Agent(2).Stop(t.Context()); err != nil {
			t.Errorf("Stop = %v", err)
		}
		time.Sleep(time.Second)
		for _, m := range c.Agent(1).Members() {
			if m.Name == "n2" && m.Status != "left" {
				t.Errorf("n2 is %s, want that it has left", m.Status)
			}
		}
	})
}

func TestAwaitMembers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := agenttest.New(t, 1)
		time.AfterFunc(time.Minute, func() { c.Add(t) })
		began := time.Now()
		if err := c.Agent(1).AwaitMembers(t.Context(), 2); err != nil || time.Since(began) < time.Minute {
			t.Errorf("AwaitMembers = %v after %v", err, time.Since(began))
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := c.Agent(1).AwaitMembers(ctx, 3); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("AwaitMembers(3) = %v", err)
		}
	})
}

// Functions run inside the program, so the user nobody need not reach its state.
func TestEmbeddedAgentStartsInPrivateDirectory(t *testing.T) {
	t.Parallel()
	cfg := agent.EmbeddedConfig()
	cfg.StateDir = t.TempDir()
	if err := os.Chmod(filepath.Dir(cfg.StateDir), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := cfg.CheckHost(); err != nil {
		t.Error(err)
	}
}
