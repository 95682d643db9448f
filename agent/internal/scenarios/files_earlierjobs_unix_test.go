//go:build integration && unix

package scenarios

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
)

// mapping runs a task for each shell line, and returns the id of the run.
func mapping(t *testing.T, c *client.Client, outputs []string, lines ...string) tasks.ID {
	t.Helper()
	s, err := c.HandOver(t.Context(), api.BatchRequest{}, func(send func(any) error) error {
		for i, line := range lines {
			task := tasks.Task{Kind: tasks.Command, Shell: line, Outputs: outputs, PackOutputs: i > 0} // files travel in both ways
			if err := send(&api.BatchTask{TaskSpec: api.TaskSpec(task)}); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return s.Run
}

func TestNoFileIsDroppedOrDisguisedBetweenJobs(t *testing.T) {
	dir := t.TempDir()
	pool := agenttest.Loopback(t, 2, func(i int, cfg *agent.Config) {
		cfg.Name = "twin"
		cfg.Temporary = false
		cfg.StateDir = filepath.Join(dir, strconv.Itoa(i))
		if os.Getuid() == 0 {
			cfg.Policy.RunAs = "root" // others cannot reach the directory of the test
		}
	})
	pool.WaitMembers(t)
	c := agentlab.ClientOf(t, pool, 1)

	job := mapping(t, c, []string{"*.txt", "out"},
		"mkdir out; touch a.txt out/log; ln -s log out/link",
		"mkdir out; touch b.txt out/log",
		"mkdir out; touch c.txt out/log out/core; exit 1")
	for pattern, want := range map[string]string{
		"*.txt": "a.txt b.txt c.txt.failed",
		"out":   "1/out/log 2/out/log 3/out.failed/log out.failed/core out/link",
	} {
		if got := agentlab.ArrivingFiles(t, c, job, pattern); got != want {
			t.Errorf("%s selects %q, want %q", pattern, got, want)
		}
	}

	job = agentlab.RunShell(t, c, tasks.All(), "echo $SCAGENT_INDEX >report", "report")
	if got, want := agentlab.ArrivingFiles(t, c, job, "report"), "twin-1/report twin-2/report"; got != want {
		t.Errorf("two workers of one name give %q, want %q", got, want)
	}
}
