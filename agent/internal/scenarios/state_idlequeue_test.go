//go:build integration

package scenarios

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

// queueThree creates a state directory with three unfinished tasks.
func queueThree(t *testing.T, dir string) (ids []tasks.ID) {
	c, _ := agentlab.StoredCluster(t, dir, nil)
	for range 3 {
		run, err := c.Agent(1).Submit(t.Context(), agentlab.Submission(tasks.Task{Kind: tasks.Function, Name: "gate"}, tasks.Any()))
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, run.ID())
	}
	c.Kill(1)
	return ids
}

func TestIdleQueueIsReported(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		before func(dir string) error
		change func(*agent.Config)
		want   string // the remedy
	}{
		{"without the role master", nil, func(cfg *agent.Config) { cfg.Roles = []membership.Role{membership.RoleWorker} }, "-role worker,master"},
		{"with another key", func(dir string) error { return os.Remove(filepath.Join(dir, "node.key")) }, nil, "node.key"},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			ids := queueThree(t, dir)
			if c.before != nil {
				if err := c.before(dir); err != nil {
					t.Fatal(err)
				}
			}
			cluster, book := agentlab.StoredCluster(t, dir, c.change)
			a := cluster.Agent(1)
			if got := a.Info().QueuesAside; len(got) != 1 || !strings.Contains(got[0], "3 queued tasks") || !strings.Contains(got[0], c.want) || !strings.Contains(book.String(), got[0]) {
				t.Errorf("the agent says %q, and its log:\n%s\nwant 3 queued tasks and %s in both", got, book, c.want)
			}
			var e *api.Error
			if _, err := a.Run(ids[0]); !errors.As(err, &e) || !strings.Contains(e.Message, c.want) {
				t.Errorf("Run = %v, want an error with %q", err, c.want)
			}
			cl := client.ForHandler(a.APIHandler())
			if _, err := cl.Task(t.Context(), ids[0]); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("Task of the API = %v, want an error with %q", err, c.want)
			}
			cl.Close()
			cluster.Kill(1)
			if c.before == nil { // the remedy makes the queue run
				cluster, _ = agentlab.StoredCluster(t, dir, nil)
				if _, err := cluster.Agent(1).Run(ids[0]); err != nil || len(cluster.Agent(1).Info().QueuesAside) != 0 {
					t.Errorf("with the role master the agent does not have the run, or still lists the queue as idle: %v", err)
				}
			}
		})
	}
}

func TestQueueOfOtherClusterKeepsState(t *testing.T) {
	dir := t.TempDir()
	queueThree(t, dir)
	cfg := agent.DefaultConfig()
	cfg.Cluster, cfg.StateDir, cfg.Multicast, cfg.Bind = "test", dir, false, "127.0.0.1:0"
	a, err := agent.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if err := a.Start(t.Context()); err == nil || !strings.Contains(err.Error(), "Config.Cluster prod") {
		t.Errorf("Start in another cluster = %v; want that it is refused, and what to do", err)
	}
}
