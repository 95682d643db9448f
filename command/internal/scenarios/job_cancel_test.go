//go:build integration

package scenarios

import (
	"context"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

func TestCancelledTaskIsStoppingUntilItEnds(t *testing.T) {
	t.Parallel()
	end := make(chan struct{})
	b, addr := cmdtest.NewAgent(t, func(context.Context, *execution.Attempt) tasks.Outcome {
		<-end
		return tasks.Outcome{}
	})
	defer close(end)
	a := jobAgent{t, addr}
	run := a.run("submit -detach -all -timeout 90m x", 0, "")
	waitFor(t, func() bool { return strings.Contains(a.run("tasks", 0, ""), "2 running") })
	task := b.Tasks(tasks.ID{}, nil, 1)[0].ID.String()
	a.run("status "+task, 0, "Time limit:  1h30m\n")
	a.run("tasks -state running", 0, "  time limit 1h30m\n")

	c := cmdtest.NewConsole("")
	c.ErrTerminal = true
	c.Want(t, []string{"cancel", "-addr", addr, task}, 0, "", "scagent: cancelled 1 task\n"+
		"scagent: \x1b[1;32mnote:\x1b[0m 1 is still stopping\n"+
		"scagent: \x1b[1;36mhint:\x1b[0m check the progress with: scagent tasks\n")
	a.run("status "+task, 0, "running, stopping\n")
	a.run("status -json "+task, 0, `"stopping":true`)
	a.run("tasks -state running", 0, "  stopping\n")
	a.run("tasks", 0, "2 running\n") // the other task goes on

	a.run("cancel "+run, 0, "cancelled 2 tasks\n")
	a.run("tasks", 0, "2 running, stopping\n")
}
