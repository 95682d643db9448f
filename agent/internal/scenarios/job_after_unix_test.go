//go:build integration && unix

package scenarios

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
)

// taking runs a shell line with files of a job, and returns its output and its error.
func taking(t *testing.T, c *client.Client, job tasks.ID, pattern, line string) string {
	t.Helper()
	task := tasks.Task{Kind: tasks.Command, Shell: line, JobInputs: []tasks.JobInput{{Job: job, Pattern: pattern}}}
	s, err := c.SubmitFollow(t.Context(), api.SubmitRequest{Task: api.TaskSpec(task), Options: api.OptionsSpec{After: &[]tasks.ID{job}}})
	out, r := agentlab.ReadStream(t, s, err)
	return strings.Join(strings.Fields(strings.ReplaceAll(out, "stdout:", "")), " ") + r.Error
}

func TestJobTakesFilesOfEarlierJob(t *testing.T) {
	dir := t.TempDir()
	pool := agenttest.Loopback(t, 2, func(i int, cfg *agent.Config) {
		cfg.Temporary, cfg.StateDir = false, filepath.Join(dir, strconv.Itoa(i))
		if os.Getuid() == 0 {
			cfg.Policy.RunAs = "root" // others cannot reach the directory of the test
		}
	})
	pool.WaitMembers(t)
	owner, other := agentlab.ClientOf(t, pool, 1), agentlab.ClientOf(t, pool, 2)
	job := agentlab.RunShell(t, owner, tasks.Any(), `mkdir -p d/e; echo small >d/e/f; yes | head -c 2000000 >d/large; ln d/large d/same; ln -s e/f d/link; echo >x`, "d", "x")
	for _, c := range []*client.Client{owner, other} {
		got := taking(t, c, job, "d", `ls; cat d/e/f d/link; wc -c <d/large; wc -c <d/same`)
		if want := "d small small 2000000 2000000"; got != want {
			t.Errorf("the task prints %q, want %q", got, want)
		}
	}
	if got := taking(t, other, job, "*.txt", "ls"); !strings.HasPrefix(got, "no file of job ") || !strings.Contains(got, ` matches "*.txt"`) {
		t.Errorf("with a pattern that matches nothing: %q", got)
	}

	job = agentlab.RunShell(t, owner, tasks.All(), "echo >report", "report")
	if got, want := taking(t, other, job, "*/report", "ls */*"), "n1/report n2/report"; got != want {
		t.Errorf("files with equal names are %q, want %q", got, want)
	}

	job = agentlab.RunShell(t, owner, tasks.On("n1"), "yes n | head -c 2000000 >large", "large")
	if err := owner.DropOutputs(t.Context(), job); err != nil {
		t.Fatal(err)
	}
	if got := taking(t, other, job, "large", "ls"); !strings.Contains(got, "its files are gone") {
		t.Errorf("after the removal of the files: %q", got)
	}
}

// Only a process shows when SIGKILL comes. A task that is not killed runs until the test times out.
func TestGraceIsTimeBetweenSignals(t *testing.T) {
	const saves, stays = `trap 'sleep 0.3; echo saved; exit' TERM`, `trap '' TERM`
	for name, c := range map[string]struct {
		agent, limit, task time.Duration
		trap, want         string
	}{
		"task has more than agent": {agent: time.Millisecond, task: time.Hour, trap: saves, want: "stdout:saved\n"},
		"task has less":            {agent: time.Hour, task: time.Millisecond, trap: stays},
		"policy caps task":         {agent: time.Second, limit: time.Millisecond, task: time.Hour, trap: stays},
		"policy caps default":      {agent: time.Hour, limit: time.Millisecond, trap: stays},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cl := agentlab.ClientOf(t, agenttest.Loopback(t, 1, func(_ int, cfg *agent.Config) {
				cfg.Grace, cfg.Policy.Limits.GraceSeconds = c.agent, c.limit.Seconds()
			}), 1)
			req := api.SubmitRequest{Task: api.TaskSpec{Kind: tasks.Command, Shell: c.trap + "; (echo up; exec sleep 7200) & wait"}}
			if seconds := c.task.Seconds(); seconds > 0 {
				req.Options.GraceSeconds = &seconds
			}
			s, err := cl.SubmitFollow(t.Context(), req)
			for e := new(api.StreamEvent); err == nil && e.Type != api.StreamOutput; {
				*e, err = s.Next()
			}
			if err == nil {
				_, err = cl.Cancel(t.Context(), s.Submitted().Run, tasks.StopCancel)
			}
			if out, _ := agentlab.ReadStream(t, s, err); out != c.want {
				t.Errorf("after SIGTERM the task prints %q, want %q", out, c.want)
			}
		})
	}
}
