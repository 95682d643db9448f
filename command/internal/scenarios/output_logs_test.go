//go:build integration

package scenarios

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/apitest"
)

func TestLogsOfEndedTask(t *testing.T) {
	t.Parallel()
	_, addr := cmdtest.NewAgent(t, cmdtest.WithSleep(nil))
	submit := func(args ...string) string {
		t.Helper()
		id := cmdtest.SubmitMany(t, addr, 1, args...)[0]
		c := cmdtest.NewConsole("")
		command.Run(&c.Env, []string{"wait", "-addr", addr, id})
		return id
	}
	const kept = 1 << 20
	for _, c := range []struct {
		name           string
		args           []string // of submit
		logs           []string
		stdout, stderr string
	}{
		{"one task, as it is", []string{"-on", "w1", "echo", "a\x1b[1m"}, nil, "a\x1b[1m", ""},
		{"its standard error", []string{"-on", "w1", "fail", "oops"}, nil, "", "oops"},
		{"one stream", []string{"-on", "w1", "fail", "oops"}, []string{"-stream", "stdout"}, "", ""},
		{"the other", []string{"-on", "w1", "echo", "a"}, []string{"-stream", "stderr"}, "", ""},
		{"a result", []string{"-on", "w1", "-func", "f", "[1]"}, nil, "[1]\n", ""},
		{"no result", []string{"-on", "w1", "-func", "f", "[1]"}, []string{"-stream", "stderr"}, "", ""},
		{"several, with names", []string{"-where", `name == "w1"`, "echo", "a\nb"}, nil, "w1: a\nw1: b\n", ""},
		{"several, without", []string{"-where", `name == "w1"`, "echo", "a\nb"}, []string{"-no-prefix"}, "a\nb\n", ""},
		{"all that is kept", []string{"-on", "w1", "big", fmt.Sprint(kept)}, nil, strings.Repeat("x", kept), ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			id := submit(c.args...)
			for _, f := range []string{"-f", "-f=false"} {
				cmdtest.NewConsole("").Want(t, append([]string{"logs", f, "-addr", addr, id}, c.logs...), 0, c.stdout, c.stderr)
			}
		})
	}

	t.Run("more than is kept", func(t *testing.T) {
		const notice = "scagent: warning: w1: 5 bytes are missing from the middle of stdout\n"
		const failure = notice + "scagent: error: the output of 1 task is incomplete, because the agent didn't keep all of it\n" +
			"scagent: hint: check the agent's -retain-bytes and free disk space, then run the job again\n"

		id := submit("-on", "w1", "big", fmt.Sprint(kept+5))
		logs := func(flag string) []string { return []string{"logs", flag, "-addr", addr, id} }

		for _, flag := range []string{"-f", "-q"} {
			cmdtest.NewConsole("").Want(t, logs(flag), 1, strings.Repeat("x", kept), failure)
		}
		cmdtest.NewConsole("").Want(t, logs("-attempt=1"), 0, strings.Repeat("x", kept), notice)
		cmdtest.NewConsole("").Want(t, logs("-stream=stderr"), 0, "", "")
	})

	c := cmdtest.NewConsole("")
	if status := command.Run(&c.Env, []string{"logs", "-json", "-addr", addr, submit("-on", "w1", "echo", "a")}); status != 0 {
		t.Error(c.Err.String())
	}
	var types []string
	for line := range strings.Lines(c.Out.String()) {
		var e api.StreamEvent
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatal(err)
		}
		types = append(types, e.Type)
	}
	if got := strings.Join(types, " "); got != "started output result" {
		t.Errorf("logs -json prints %s", got)
	}
}

func TestLogsOfRunningTask(t *testing.T) {
	t.Parallel()
	started, reasons := make(chan struct{}, 2), make(chan error, 2)
	_, addr := cmdtest.NewAgent(t, cmdtest.WithSleep(sleeper(started, false, reasons)))
	run := cmdtest.SubmitMany(t, addr, 1, "-where", `name == "w1"`, "hold", "a\nhalf")[0]
	<-started
	// The output may take a moment to arrive.
	deadline := time.After(10 * time.Second)
	for got := ""; got != "w1: a\nw1: half\n"; {
		c := cmdtest.NewConsole("")
		if status := command.Run(&c.Env, []string{"logs", "-stream", "stdout", "-addr", addr, run}); status != 0 || !strings.Contains(c.Err.String(), "the job hasn't finished") {
			t.Fatalf("logs = %d, %s", status, c.Err.String())
		}
		got = c.Out.String()
		select {
		case <-deadline:
			t.Fatalf("logs of a running task prints %q; want its line and its half line", got)
		default:
		}
	}
	c := cmdtest.NewConsole("")
	ended := make(chan int)
	go func() { ended <- command.Run(&c.Env, []string{"logs", "-f", "-addr", addr, run}) }()
	for c.Out.String() == "" {
		select {
		case <-deadline:
			t.Fatal("logs -f prints nothing")
		case <-time.After(time.Millisecond):
		}
	}
	select {
	case status := <-ended:
		t.Fatalf("logs -f ended with %d before the task", status)
	default:
	}
	cmdtest.NewConsole("").Want(t, []string{"cancel", "-q", "-addr", addr, run}, 0, "", "")
	<-reasons
	if status := <-ended; status != 0 || c.Out.String() != "w1: a\nw1: half\n" || !strings.HasPrefix(c.Err.String(), "w1: e\nscagent: warning: missing 1 of 1 result") {
		t.Errorf("logs -f = %d, %q, stderr %q", status, c.Out.String(), c.Err.String())
	}
}

func TestLogsEndOnClosedStdoutWithoutCancelling(t *testing.T) {
	t.Parallel()
	started, reasons := make(chan struct{}, 1), make(chan error, 1)
	b, addr := cmdtest.NewAgent(t, cmdtest.WithSleep(sleeper(started, false, reasons)))
	id := cmdtest.SubmitMany(t, addr, 1, "-on", "w1", "hold", "a\n")[0]
	<-started
	waitRunning(t, b, id)
	c := cmdtest.NewConsole("")
	c.Stdout = closedPipe{}
	c.Want(t, []string{"logs", "-f", "-stream", "stdout", "-addr", addr, id}, 141, "", "")
	task, _ := tasks.ParseID(id)
	if r, err := b.Task(task); err != nil || r.State != tasks.StateRunning {
		t.Errorf("the task is %v, %v; want it running", r.State, err)
	}
	cmdtest.NewConsole("").Want(t, []string{"cancel", "-q", "-addr", addr, id}, 0, "", "")
}

func TestLogsOfMapAreLabelledWithInputs(t *testing.T) {
	t.Parallel()
	b := apitest.NewDurable(t, cmdtest.Script)
	addr := cmdtest.Serve(t, server.NewHandler(b, server.Options{}))
	for _, detach := range []string{"-detach", "-detach=false"} {
		command.Run(&cmdtest.NewConsole("").Env, []string{"map", "-addr", addr, detach, "echo", "out", ":::", "a", "b"})
		c := cmdtest.NewConsole("")
		command.Run(&c.Env, []string{"tasks", "-addr", addr})
		lines := strings.Split(strings.TrimSpace(c.Out.String()), "\n")
		id := strings.Fields(lines[len(lines)-1])[0]
		for _, follow := range []string{"-f", "-f=false"} {
			c := cmdtest.NewConsole("")
			status := command.Run(&c.Env, []string{"logs", follow, "-addr", addr, id})
			if got := c.Out.String(); status != 0 || got != "a: out\nb: out\n" && got != "b: out\na: out\n" {
				t.Errorf("logs %s of map %s = %d, %q, stderr %q; want a line for each input", follow, detach, status, got, c.Err.String())
			}
		}
	}
}
