//go:build unix

package agent_test

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
)

// mapping runs a task for each shell line, and returns the id of the run.
func mapping(t *testing.T, c *client.Client, outputs []string, lines ...string) tasks.ID {
	t.Helper()
	s, err := c.HandOver(t.Context(), api.BatchRequest{}, func(send func(any) error) error {
		for i, line := range lines {
			task := tasks.Task{Kind: tasks.Command, Shell: line, Outputs: outputs, PackOutputs: i > 0} // files travel in both ways
			if err := send(&api.BatchTask{TaskSpec: api.TaskSpec{Task: task}}); err != nil {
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

// arriving returns the paths of the files of a job that a later task gets, or its error.
func arriving(t *testing.T, c *client.Client, job tasks.ID, pattern string) string {
	t.Helper()
	task := tasks.Task{Kind: tasks.Command, Shell: "find * ! -type d | LC_ALL=C sort", JobInputs: []tasks.JobInput{{Job: job, Pattern: pattern}}}
	s, err := c.SubmitFollow(t.Context(), api.SubmitRequest{Task: api.TaskSpec{Task: task}, Options: api.OptionsSpec{AfterAny: &[]tasks.ID{job}}})
	out, r := said(t, s, err)
	return strings.Join(strings.Fields(strings.ReplaceAll(out, "stdout:", "")), " ") + r.Error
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
	c := local(t, pool, 1)

	job := mapping(t, c, []string{"*.txt", "out"},
		"mkdir out; touch a.txt out/log; ln -s log out/link",
		"mkdir out; touch b.txt out/log",
		"mkdir out; touch c.txt out/log out/core; exit 1")
	for pattern, want := range map[string]string{
		"*.txt": "a.txt b.txt c.txt.failed",
		"out":   "1/out/log 2/out/log 3/out.failed/log out.failed/core out/link",
	} {
		if got := arriving(t, c, job, pattern); got != want {
			t.Errorf("%s selects %q, want %q", pattern, got, want)
		}
	}

	job = making(t, c, tasks.All(), "echo $SCAGENT_INDEX >report", "report")
	if got, want := arriving(t, c, job, "report"), "twin-1/report twin-2/report"; got != want {
		t.Errorf("two workers of one name give %q, want %q", got, want)
	}
}
