//go:build integration

package scenarios

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestTasksAreListedNewestLast(t *testing.T) {
	t.Parallel()
	started, reasons := make(chan struct{}, 9), make(chan error, 9)
	sleep := sleeper(started, false, reasons)
	_, addr := cmdtest.NewAgent(t, cmdtest.WithSleep(sleep))
	open := cmdtest.SubmitMany(t, addr, 2, "-on", "w1", "sleep")
	<-started
	<-started
	ended := cmdtest.SubmitMany(t, addr, 5, "-on", "w2", "echo")
	failed := cmdtest.SubmitMany(t, addr, 1, "-on", "w2", "exit", "3")
	cmdtest.NewConsole("").Want(t, append([]string{"wait", "-q", "-addr", addr}, append(ended, failed...)...), 1, "", "")

	list := func(args ...string) (ids []string) {
		t.Helper()
		c := cmdtest.NewConsole("")
		if status := command.Run(&c.Env, append([]string{"tasks", "-addr", addr}, args...)); status != 0 {
			t.Fatal(c.Err.String())
		}
		for i, line := range strings.Split(strings.TrimSpace(c.Out.String()), "\n") {
			if i > 0 {
				ids = append(ids, strings.Fields(line)[0])
			}
		}
		return ids
	}
	all := append(append(append([]string{}, open...), ended...), failed...)
	for _, c := range []struct {
		args []string
		want []string
	}{
		{nil, all},
		{[]string{"-limit", "4"}, append(append([]string{}, open...), ended[4], failed[0])},
		{[]string{"-limit", "1"}, open[1:]},
		{[]string{"-state", "running,queued"}, open},
		{[]string{"-state", "failed", "-state", "done", "-limit", "2"}, []string{ended[4], failed[0]}},
		{[]string{"-after", open[1], "-limit", "2"}, ended[:2]},
		{[]string{"-after", failed[0]}, nil},
		{[]string{"-state", "lost"}, nil},
	} {
		if got := list(c.args...); fmt.Sprint(got) != fmt.Sprint(c.want) {
			t.Errorf("tasks %q = %v\nwant %v", c.args, got, c.want)
		}
	}
	c := cmdtest.NewConsole("")
	c.Terminal, c.Width = true, 100
	if status := command.Run(&c.Env, []string{"tasks", "-addr", addr}); status != 0 || !strings.Contains(c.Out.String(), "\n"+failed[0][18:]+"  ") {
		t.Errorf("on a terminal, tasks = %d\n%s\nwant the ends of ids", status, c.Out.String())
	}
	c = cmdtest.NewConsole("")
	var array []api.TaskStatus
	if status := command.Run(&c.Env, []string{"ps", "-json", "-addr", addr}); status != 0 || json.Unmarshal([]byte(c.Out.String()), &array) != nil || len(array) != len(all) {
		t.Errorf("ps -json = %d %s, want an array of %d", status, c.Out.String(), len(all))
	}
	cmdtest.NewConsole("").Want(t, []string{"tasks", "-json", "-addr", addr, "-state", "lost"}, 0, "[]\n", "")
	cmdtest.NewConsole("").Want(t, append([]string{"cancel", "-q", "-addr", addr}, open...), 0, "", "")
}

func TestIDCommandsUsageErrors(t *testing.T) {
	t.Parallel()
	const id = "aaaaaaaaaaaaaaaaaaaaaaaaae"
	const usage = "\nscagent: hint: for usage, see: scagent "
	const missingID = "missing job or task ID\nscagent: hint: use last for your latest job, or find an ID with: scagent tasks"
	for _, c := range []struct {
		args   string
		status int
		want   string
	}{
		{"tasks x", 2, `unexpected argument "x"` + usage + "tasks -h"},
		{"ps x", 2, `unexpected argument "x"` + usage + "tasks -h"},
		{"tasks -state open", 2, `invalid -state "open": expected one of queued, running, done, failed, cancelled, lost` + usage + "tasks -h"},
		{"tasks -limit 0", 2, "invalid -limit 0: expected 1 to 10000" + usage + "tasks -h"},
		{"tasks -limit 10001", 2, "invalid -limit 10001: expected 1 to 10000" + usage + "tasks -h"},
		{"logs", 2, missingID},
		{"logs " + id + " " + id, 2, "too many arguments: expected one job or task ID" + usage + "logs -h"},
		{"logs -stream all " + id, 2, `invalid -stream "all": expected one of stdout, stderr, both, setup` + usage + "logs -h"},
		{"wait", 125, missingID},
		{"wait -timeout soon " + id, 125, `invalid -timeout "soon": expected a duration such as 500ms, 10s, 5m or 24h` + usage + "wait -h"},
		{"status", 2, missingID},
		{"cancel", 2, missingID},
	} {
		cmdtest.NewConsole("").Want(t, strings.Fields(c.args), c.status, "", "scagent: error: "+c.want+"\n")
	}
}

func TestUnknownIDErrors(t *testing.T) {
	t.Parallel()
	_, addr := cmdtest.NewAgent(t, cmdtest.Script)
	known := cmdtest.SubmitMany(t, addr, 1, "-on", "w1", "echo")[0]
	cmdtest.NewConsole("").Want(t, []string{"wait", "-addr", addr, known}, 0, "", "")
	a, b := "aaaaaaaaaaaaaaaaaaaaaaaaae", "baaaaaaaaaaaaaaaaaaaaaaaae"
	line := func(id string) string {
		return "scagent: error: no job on " + id[:8] + " matches " + id + "\nscagent: note: old jobs are removed automatically\n"
	}
	cmdtest.NewConsole("").Want(t, []string{"cancel", "-addr", addr, a, known, b}, 1, "", line(a)+line(b))
	cmdtest.NewConsole("").Want(t, []string{"logs", "-f", "-addr", addr, a}, 1, "", line(a))
	cmdtest.NewConsole("").Want(t, []string{"wait", "-addr", addr, a}, 125, "", line(a))
	c := cmdtest.NewConsole("")
	if status := command.Run(&c.Env, []string{"status", "-json", "-addr", addr, a, known}); status != 1 || c.Err.String() != line(a) || !strings.HasPrefix(c.Out.String(), `{"id":"`+known) || strings.Count(c.Out.String(), "\n") != 1 {
		t.Errorf("status = %d, %s%s", status, c.Out.String(), c.Err.String())
	}
	c = cmdtest.NewConsole("")
	if status := command.Run(&c.Env, []string{"status", "-addr", addr, known, known, known}); status != 0 || strings.Count(c.Out.String(), "Task:") != 1 {
		t.Errorf("status of an id three times = %d, %s", status, c.Out.String())
	}
}

func TestTasksReportsIdleQueues(t *testing.T) {
	t.Parallel()
	b, addr := cmdtest.NewAgent(t, nil)
	b.Self.QueuesAside = []string{"2 queued tasks do not run: start it with -role worker,master"}
	const table = "ID  COMMAND  STATE  WORKER  AGE  TOOK  DETAILS\n"
	cmdtest.NewConsole("").Want(t, []string{"tasks", "-addr", addr}, 0, table, "scagent: warning: "+b.Self.QueuesAside[0]+"\n")
	cmdtest.NewConsole("").Want(t, []string{"tasks", "-addr", addr, "-q"}, 0, table, "")
}
