//go:build integration

package scenarios

import (
	"context"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/apitest"
)

// reportScript prints its command, and makes the file report.
func reportScript(_ context.Context, a *execution.Attempt) tasks.Outcome {
	line := strings.Join(a.Task.Argv, " ")
	io.WriteString(a.Stdout, line+"\n")
	return tasks.Outcome{Outputs: []tasks.OutputFile{{Name: "report", Mode: 0o644, Content: tasks.Content{Inline: []byte(line)}}}}
}

func TestScheduleIDLeadsToLastRun(t *testing.T) {
	for _, line := range []string{"submit -every 1h -out report old 1", "map -every 1h -out report old ::: 1"} {
		t.Chdir(t.TempDir())
		a := jobAgent{t, cmdtest.Serve(t, server.NewHandler(apitest.NewDurable(t, reportScript), server.Options{}))}
		id := a.run(line, 0, "")
		a.run("logs "+id, 1, "schedule "+id[len(id)-8:]+" hasn't run yet")
		a.run("fetch "+id, 1, "run it now with: scagent retry "+id)

		changed, file := "new 1", "report"
		if strings.HasPrefix(line, "map") {
			changed, file = "new {}", "1/report"
		}
		a.run("wait "+a.run("retry "+id+" -- "+changed, 0, ""), 0, "")
		a.run("logs "+id, 0, "new 1\n")

		a.run("wait "+a.run("retry "+id, 0, ""), 0, "")
		a.run("cancel "+id, 0, "")
		a.run("logs "+id, 0, "old 1\n")
		a.run("fetch "+id, 0, "is a schedule, so using its last run")
		if got, err := os.ReadFile(file); string(got) != "old 1" {
			t.Errorf("after %s, fetch has written %q, %v; want old 1", line, got, err)
		}
	}
}

func TestRetryOfScheduleRefusedWhileItsRunGoesOn(t *testing.T) {
	t.Parallel()
	a := newJobAgent(t)
	id := a.run("submit -every 1h hang", 0, "")
	run := a.run("retry "+id, 0, "")
	a.run("retry "+id, 1, "its last run hasn't ended")
	a.run("cancel "+run, 0, "")
}

func TestWaitAndStatusNameHostThatFailedBeforeStart(t *testing.T) {
	t.Parallel()
	backend := apitest.NewDurable(t, cmdtest.HostScript)
	a := jobAgent{t, cmdtest.Serve(t, server.NewHandler(backend, server.Options{}))}
	id := a.run("submit -every 1h -all x", 0, "")

	backend.Update(dispatch.Worker{ID: "gone", Name: "w3", Slots: 1, Available: true})
	backend.Remove("gone")

	run := a.run("retry "+id, 0, "")
	const want = "w3 was down (failed"
	a.run("wait "+run, 0, want)
	a.run("status "+run, 0, want)
	a.run("status "+id, 0, want)
}

func TestRetryOfScheduleSaysThatChangesHoldOnce(t *testing.T) {
	t.Parallel()
	a := newJobAgent(t)
	id := a.run("submit -every 1h x", 0, "")

	for line, want := range map[string]bool{"ID": false, "-timeout 1h ID": true, "ID -- y": true} {
		e := cmdtest.NewConsole("")
		args := strings.Fields(strings.Replace(line, "ID", id, 1))
		status := command.Run(&e.Env, append([]string{"retry", "-addr", a.addr, "-wait"}, args...))
		if said := strings.Contains(e.Err.String(), "apply only to this run"); status != 0 || said != want {
			t.Errorf("retry %s = %d, %q; want the message: %v", line, status, &e.Err, want)
		}
	}
}

func TestScheduleNamesLastRunAsItIsListed(t *testing.T) {
	t.Parallel()
	a := newJobAgent(t)
	id := a.run("submit -every 1h x", 0, "")
	run := a.run("retry "+id, 0, "")
	a.run("wait "+run, 0, "")

	short := run[len(run)-8:]
	a.run("tasks", 0, "\n"+run)
	a.run("tasks", 0, "; last "+short)
	a.run("logs "+id, 0, "its last run, "+short)
	if status := a.run("status "+id, 0, "; last "+short); strings.Contains(status, "Attempt") {
		t.Errorf("the status of a schedule is %q, want no attempt", status)
	}
}
