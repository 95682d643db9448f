package agentlab

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
)

// ArrivingFiles submits a task that takes the files of job matching pattern as its inputs. It
// returns the paths that the task sees, separated by spaces, followed by its error, if any.
func ArrivingFiles(t *testing.T, c *client.Client, job tasks.ID, pattern string) string {
	t.Helper()
	task := tasks.Task{Kind: tasks.Command, Shell: "find * ! -type d | LC_ALL=C sort", JobInputs: []tasks.JobInput{{Job: job, Pattern: pattern}}}
	s, err := c.SubmitFollow(t.Context(), api.SubmitRequest{Task: api.TaskSpec(task), Options: api.OptionsSpec{AfterAny: &[]tasks.ID{job}}})
	out, r := ReadStream(t, s, err)
	return strings.Join(strings.Fields(strings.ReplaceAll(out, "stdout:", "")), " ") + r.Error
}

// RunShell runs a shell command on target, waits for it to succeed, and returns the id of its run.
func RunShell(t *testing.T, c *client.Client, target tasks.Target, line string, outputs ...string) tasks.ID {
	t.Helper()
	task := tasks.Task{Kind: tasks.Command, Shell: line, Outputs: outputs, PackOutputs: true}
	s, err := c.SubmitFollow(t.Context(), api.SubmitRequest{Task: api.TaskSpec(task), Target: target})
	if out, r := ReadStream(t, s, err); r.State != tasks.StateDone {
		t.Fatalf("%s: %s %s", line, r.Error, out)
	}
	return s.Submitted().Run
}
