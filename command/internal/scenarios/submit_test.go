//go:build integration

package scenarios

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

func TestSubmit(t *testing.T) {
	t.Parallel()
	_, addr := cmdtest.NewAgent(t, cmdtest.Script)
	for _, c := range []struct {
		name           string
		args           []string
		status         int
		stdout, stderr string
	}{
		{"one target", []string{"-on", "w1", "echo", "a\nb"}, 0, "a\nb", ""},
		{"own status", []string{"-on", "w1", "fail", "oops"}, 3, "", "oops"},
		{"status in eight bits", []string{"-on", "w1", "exit", "1000"}, 255, "", "scagent: error: w1: exit 1000\n"},
		{"function", []string{"-func", "f", `{"a":[1, 2]}`}, 0, `{"a":[1,2]}` + "\n", ""},
		{"function that fails", []string{"-on", "w1", "-func", "f"}, 1, "", "scagent: error: w1: no arguments\n"},
		{"function that fails, quietly", []string{"-q", "-on", "w1", "-func", "f"}, 1, "", ""},
		{"no such function", []string{"-func", "g", "-wait-workers", "1ms"}, 125, "", `scagent: error: neither worker has the function "g"` + "\n"},
		{"folded", []string{"-all", "-fold", "echo", "x\n"}, 0, "w1,w2:\nx\n", ""},
		{"a line for a program", []string{"-on", "w1", "echo /a*"}, 127, "", "scagent: error: w1: exit 127: echo /a*: no such program\n" +
			"scagent: note: the whole command was treated as a program name\nscagent: hint: run it in a shell with: -shell 'echo /a*'\n"},
		{"several", []string{"-all", "exit", "1"}, 2, "", "scagent: error: w1: exit 1\nscagent: error: w2: exit 1\n"},
		{"several, quietly", []string{"-all", "-q", "exit", "1"}, 2, "", ""},
		{"one of several by its flags", []string{"-where", `name == "w2"`, "echo", "x"}, 0, "w2: x\n", ""},
		{"retry on several", []string{"-where", `name == "w1"`, "-retry", "1", "-q", "flaky", "x"}, 0, "w1: x 2\n", ""},
		{"standard input", []string{"-stdin", "cat"}, 0, "the input", ""},
		{"unknown worker", []string{"-on", "w9", "-wait-workers", "1ms", "echo"}, 125, "", "scagent: error: no worker is named \"w9\"\nscagent: note: the workers are w1, w2\n"},
		{"too few workers", []string{"-all", "-expect", "3", "-wait-workers", "1ms", "echo"}, 125, "", "scagent: error: expected 3 matching workers, but found 2\n"},
		{"dry run", []string{"-where", `name == "w2"`, "-dry-run", "echo"}, 0, "NAME  TAKES  WHY\nw1    no     name == \"w2\" is false (name is \"w1\")\nw2    yes    matches\n", ""},
		{"flags of another case", []string{"-join", "10.0.0.1", "echo"}, 125, "", "scagent: error: can't use -join, because an agent is already running at " + addr + "\nscagent: hint: remove the flag, or stop the agent\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			cmdtest.NewConsole("the input").Want(t, append([]string{"submit", "-addr", addr}, c.args...), c.status, c.stdout, c.stderr)
		})
	}
}

func TestSubmitJSON(t *testing.T) {
	t.Parallel()
	_, addr := cmdtest.NewAgent(t, cmdtest.Script)
	c := cmdtest.NewConsole("")
	if status := command.Run(&c.Env, []string{"submit", "-addr", addr, "-json", "-all", "fail", "e"}); status != 2 {
		t.Errorf("status = %d, want 2", status)
	}
	lines := strings.Split(strings.TrimSpace(c.Out.String()), "\n")
	workers := map[string]bool{}
	for _, line := range lines {
		var s api.TaskStatus
		if err := json.Unmarshal([]byte(line), &s); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		workers[s.Worker] = true
		if s.ExitCode != 3 || s.State != tasks.StateFailed || s.Stderr == nil || *s.Stderr != "e" {
			t.Errorf("line %s", line)
		}
	}
	if len(lines) != 2 || !workers["w1"] || !workers["w2"] {
		t.Errorf("lines of %v, want one of w1 and one of w2", workers)
	}
}

func TestSubmitFiles(t *testing.T) {
	t.Parallel()
	_, addr := cmdtest.NewAgent(t, cmdtest.Script)
	dir := t.TempDir()
	big := filepath.Join(dir, "big")
	if err := os.WriteFile(big, make([]byte, tasks.MaxInlineBytes+5), 0o754); err != nil {
		t.Fatal(err)
	}
	cmdtest.NewConsole("").Want(t, []string{"submit", "-addr", addr, "-in", big + ":x/y", "read"}, 0, fmt.Sprintf("x/y 754 %d\n", tasks.MaxInlineBytes+5), "")

	cmdtest.NewConsole("").Want(t, []string{"submit", "-addr", addr, "-on", "w2", "-out", "d", "-out-dir", filepath.Join(dir, "one"), "files"}, 0, "", "")
	cmdtest.NewConsole("").Want(t, []string{"submit", "-addr", addr, "-all", "-out", "d", "-out-dir", filepath.Join(dir, "all"), "files"}, 0, "", "")
	for path, want := range map[string]string{"one/d/f": "w2", "all/w1/d/f": "w1", "all/w2/d/f": "w2"} {
		if b, err := os.ReadFile(filepath.Join(dir, path)); err != nil || string(b) != want {
			t.Errorf("%s = %q, %v; want %q", path, b, err, want)
		}
	}

	// A file that cannot be written is an error of scagent's own.
	c := cmdtest.NewConsole("")
	if status := command.Run(&c.Env, []string{"submit", "-addr", addr, "-out", "d", "-out-dir", filepath.Join(big, "no"), "files"}); status != 125 || c.Err.String() == "" {
		t.Errorf("status = %d, stderr %q; want 125 and why", status, c.Err.String())
	}
}

func TestSubmitDetached(t *testing.T) {
	t.Parallel()
	b, addr := cmdtest.NewAgent(t, cmdtest.Script)
	c := cmdtest.NewConsole("")
	if status := command.Run(&c.Env, []string{"submit", "-addr", addr, "-detach", "echo"}); status != 0 {
		t.Fatalf("status = %d: %s", status, c.Err.String())
	}
	id, err := tasks.ParseID(strings.TrimSpace(c.Out.String()))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.Task(id); err != nil {
		t.Errorf("task %s: %v", id, err)
	}
}

// sleeper returns a runner of tasks that report their start and wait until they are stopped, or with
// stubborn until they are killed.
func sleeper(started chan<- struct{}, stubborn bool, reasons chan<- error) func(context.Context, *execution.Attempt) tasks.Outcome {
	return func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		io.WriteString(a.Stdout, "up\n")
		started <- struct{}{}
		<-ctx.Done()
		reasons <- context.Cause(ctx)
		if stubborn {
			<-a.Kill
		}
		return tasks.Outcome{Code: tasks.Cancelled, Text: "stopped"}
	}
}

func TestInterruptCancelsAndWaits(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		signal os.Signal
		reason tasks.StopReason
	}{{os.Interrupt, tasks.StopInterrupt}, {syscall.SIGTERM, tasks.StopCancel}} {
		started, reasons := make(chan struct{}, 2), make(chan error, 2)
		_, addr := cmdtest.NewAgent(t, sleeper(started, false, reasons))
		con := cmdtest.NewConsole("")
		go func() {
			<-started
			<-started
			con.SignalQueue <- c.signal
		}()
		con.Want(t, []string{"submit", "-addr", addr, "-all", "-no-prefix", "x"}, 130, "up\nup\n",
			"scagent: stopping the tasks (press Ctrl-C again to kill them)\nscagent: w1: cancelled\nscagent: w2: cancelled\n")
		for range 2 {
			if err := <-reasons; err.Error() != (&tasks.StopError{Reason: c.reason}).Error() {
				t.Errorf("%v stopped a task with %v, want %v", c.signal, err, c.reason)
			}
		}
	}
}

func TestSecondInterruptKillsAtOnce(t *testing.T) {
	t.Parallel()
	started, reasons := make(chan struct{}, 1), make(chan error, 1)
	_, addr := cmdtest.NewAgent(t, sleeper(started, true, reasons))
	con := cmdtest.NewConsole("")
	go func() {
		<-started
		con.SignalQueue <- os.Interrupt
		<-reasons // the first has arrived
		con.SignalQueue <- os.Interrupt
	}()
	if status := command.Run(&con.Env, []string{"submit", "-addr", addr, "-q", "x"}); status != 130 || con.Err.String() != "" {
		t.Errorf("status = %d, stderr %q; want 130 and nothing", status, con.Err.String())
	}
}

func TestInterruptBeforeTheTaskIsSubmitted(t *testing.T) {
	t.Parallel()
	_, addr := cmdtest.NewAgent(t, cmdtest.Script)
	con := cmdtest.NewConsole("")
	con.SignalQueue <- os.Interrupt
	con.Want(t, []string{"submit", "-addr", addr, "-on", "w9", "-wait-workers", "1h", "x"}, 130, "", "")
}

// closedPipe is a standard output whose reader is gone.
type closedPipe struct{}

func (closedPipe) Write([]byte) (int, error) {
	return 0, &os.PathError{Op: "write", Err: syscall.EPIPE}
}

func TestSubmitCancelsOnClosedStdout(t *testing.T) {
	t.Parallel()
	started, reasons := make(chan struct{}, 1), make(chan error, 1)
	b, addr := cmdtest.NewAgent(t, sleeper(started, false, reasons))
	con := cmdtest.NewConsole("")
	con.Stdout = closedPipe{}
	con.Want(t, []string{"submit", "-addr", addr, "x"}, 141, "", "")
	rs := b.Tasks(tasks.ID{}, nil, 10)
	if len(rs) != 1 || rs[0].State != tasks.StateCancelled {
		t.Errorf("tasks %+v, want one that is cancelled", rs)
	}
}

func TestSubmitStdoutWriteError(t *testing.T) {
	t.Parallel()
	_, addr := cmdtest.NewAgent(t, cmdtest.Script)
	con := cmdtest.NewConsole("")
	con.Stdout = cmdtest.WriteLog{Log: new([]string), Name: "", Err: syscall.ENOSPC}
	con.Want(t, []string{"submit", "-addr", addr, "echo", "x"}, 125, "", "scagent: error: write standard output: no space left on device\n")
}

// All tasks of a run usually leave the same processes.
func TestKilledProcessesAreNamedOnceInRun(t *testing.T) {
	t.Parallel()
	_, addr := cmdtest.NewAgent(t, cmdtest.Script)
	killed := phrase.KilledText + "sleep"
	for _, c := range []struct {
		name  string
		args  []string
		lines int
	}{
		{"submit", []string{"submit", "-addr", addr, "-all", "remark", killed}, 1},
		{"map", []string{"map", "-addr", addr, "remark", killed, ":::", "1", "2", "3"}, 1},
		{"another remark", []string{"submit", "-addr", addr, "-all", "remark", "output x is a socket"}, 2},
	} {
		con := cmdtest.NewConsole("")
		if status := command.Run(&con.Env, c.args); status != 0 || strings.Count(con.Err.String(), "\n") != c.lines {
			t.Errorf("%s = %d, %q; want %d lines", c.name, status, con.Err.String(), c.lines)
		}
	}
	con := cmdtest.NewConsole("")
	command.Run(&con.Env, []string{"submit", "-addr", addr, "-detach", "-all", "remark", killed})
	id := strings.TrimSpace(con.Out.String())
	command.Run(&con.Env, []string{"wait", "-addr", addr, id})
	command.Run(&con.Env, []string{"status", "-addr", addr, id})
	if strings.Count(con.Out.String(), killed+"\n") != 1 {
		t.Errorf("status prints %q, want one line about %q", con.Out.String(), killed)
	}
}

// withoutInfo returns an agent that doesn't describe itself, and passes other requests to handle.
func withoutInfo(handle http.HandlerFunc) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/v1/info", http.NotFoundHandler())
	mux.Handle("/", handle)
	return mux
}

// The events of a real agent depend on the speed of its tasks.
func TestRestartedTaskPrintsNotice(t *testing.T) {
	t.Parallel()
	addr := cmdtest.Serve(t, withoutInfo(func(w http.ResponseWriter, _ *http.Request) {
		for _, e := range []api.StreamEvent{
			{Type: api.StreamSubmitted, Submitted: &api.Submitted{Tasks: make([]api.SubmittedTask, 1)}},
			{Type: api.StreamOutput, Worker: "w1", WorkerID: "a", Attempt: 1, Stream: "stdout", DataBase64: []byte("x 1\n")},
			{Type: api.StreamAgain, Worker: "w2", WorkerID: "b", Attempt: 2},
			{Type: api.StreamOutput, Worker: "w2", WorkerID: "b", Attempt: 2, Stream: "stdout", DataBase64: []byte("x 2\n")},
			{Type: api.StreamResult, Worker: "w2", WorkerID: "b", Result: &api.TaskStatus{State: tasks.StateDone}},
		} {
			json.NewEncoder(w).Encode(e)
		}
	}))
	cmdtest.NewConsole("").Want(t, []string{"submit", "-addr", addr, "x"}, 0, "x 1\nx 2\n",
		"scagent: note: the task restarted on w2 (attempt 2)\n"+
			"scagent: warning: ignore the task's earlier output on stdout, because its new output is different\n"+
			"scagent: hint: to print only the final attempt, add -group\n")
	cmdtest.NewConsole("").Want(t, []string{"submit", "-q", "-addr", addr, "x"}, 0, "x 1\nx 2\n",
		"scagent: warning: ignore the task's earlier output on stdout, because its new output is different\n"+
			"scagent: hint: to print only the final attempt, add -group\n")
}

// The stream ends when the agent dies.
func TestBrokenStreamIsReported(t *testing.T) {
	t.Parallel()
	id, err := tasks.ParseID("abcdefghijklmnopqrstuvwxye")
	if err != nil {
		t.Fatal(err)
	}
	addr := cmdtest.Serve(t, withoutInfo(func(w http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(w).Encode(api.StreamEvent{Type: api.StreamSubmitted, Submitted: &api.Submitted{Run: id, Tasks: []api.SubmittedTask{{ID: id}}}})
		json.NewEncoder(w).Encode(api.StreamEvent{Type: api.StreamOutput, Stream: "stdout", DataBase64: []byte("begun")})
	}))
	con := cmdtest.NewConsole("")
	con.Env.Patience = time.Millisecond
	con.Want(t, []string{"submit", "-addr", addr, "x"}, 125, "begun",
		"scagent: error: the agent closed the connection\nscagent: hint: the job may still be running, so check it with: scagent status "+id.Short()+"\n")
}

func TestSubmitWithoutAgentAtAddress(t *testing.T) {
	t.Parallel()
	con := cmdtest.NewConsole("")
	status := command.Run(&con.Env, []string{"submit", "-addr", "unix:///nowhere/1.sock", "x"})
	if want := "scagent: error: no agent is running at unix:///nowhere/1.sock"; status != 125 || !strings.HasPrefix(con.Err.String(), want) {
		t.Errorf("status = %d, stderr %q; want 125 and %q", status, con.Err.String(), want)
	}
}
