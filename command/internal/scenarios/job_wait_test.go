//go:build integration

package scenarios

import (
	"encoding/json"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
)

func TestWaitExitStatus(t *testing.T) {
	t.Parallel()
	_, addr := cmdtest.NewAgent(t, cmdtest.WithSleep(nil))
	one := func(args ...string) string {
		t.Helper()
		return cmdtest.SubmitMany(t, addr, 1, args...)[0]
	}
	good, bad, worse := one("-on", "w1", "echo"), one("-on", "w1", "exit", "3"), one("-on", "w2", "exit", "4")
	all := one("-all", "exit", "1")
	for _, c := range []struct {
		name   string
		args   []string
		status int
		stderr string
	}{
		{"one", []string{good}, 0, ""},
		{"one that failed", []string{bad}, 3, ""},
		{"in eight bits", []string{one("-on", "w1", "exit", "1000")}, 255, "scagent: error: w1: exit 1000\n"},
		{"a function that failed", []string{one("-on", "w1", "-func", "f")}, 1, "scagent: error: w1: no arguments\n"},
		{"a run of several", []string{all}, 2, "scagent: error: w1: exit 1\nscagent: error: w2: exit 1\n"},
		{"a run of several, quietly", []string{"-q", all}, 2, ""},
		{"one of several by its flags", []string{one("-where", `name == "w2"`, "exit", "9")}, 1, "scagent: error: w2: exit 9\n"},
		{"several ids", []string{worse, good, bad}, 2, "scagent: error: " + worse + ": exit 4\nscagent: error: " + bad + ": exit 3\n"},
		{"the same twice", []string{bad, bad}, 3, ""},
		{"one that is not known", []string{good, "aaaaaaaaaaaaaaaaaaaaaaaaae"}, 125,
			"scagent: error: no job on aaaaaaaa matches aaaaaaaaaaaaaaaaaaaaaaaaae\nscagent: note: old jobs are removed automatically\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			cmdtest.NewConsole("").Want(t, append([]string{"wait", "-addr", addr}, c.args...), c.status, "", c.stderr)
		})
	}

	var run []string // a run and its tasks count once
	c := cmdtest.NewConsole("")
	command.Run(&c.Env, []string{"tasks", "-json", "-addr", addr})
	var list []api.TaskStatus
	if err := json.Unmarshal([]byte(c.Out.String()), &list); err != nil {
		t.Fatal(err)
	}
	for _, k := range list {
		if k.Run.String() == all {
			run = append(run, k.ID.String())
		}
	}
	cmdtest.NewConsole("").Want(t, append([]string{"wait", "-q", "-addr", addr, all}, run...), 2, "", "")

	c = cmdtest.NewConsole("")
	if status := command.Run(&c.Env, []string{"wait", "-json", "-q", "-addr", addr, all, bad}); status != 3 {
		t.Errorf("status %d, want 3: %s", status, c.Err.String())
	}
	lines := strings.Split(strings.TrimSpace(c.Out.String()), "\n")
	for _, line := range lines {
		var s api.TaskStatus
		if err := json.Unmarshal([]byte(line), &s); err != nil || s.State != tasks.StateFailed || s.Stdout == nil {
			t.Errorf("%v: %s", err, line)
		}
	}
	if len(lines) != 3 {
		t.Errorf("%d lines, want 3", len(lines))
	}
	c = cmdtest.NewConsole("")
	c.Stdout = closedPipe{}
	c.Want(t, []string{"wait", "-json", "-addr", addr, bad}, 141, "", "")
}

func TestWaitInterruptAndTimeout(t *testing.T) {
	t.Parallel()
	started, reasons := make(chan struct{}, 1), make(chan error, 1)
	b, addr := cmdtest.NewAgent(t, cmdtest.WithSleep(sleeper(started, false, reasons)))
	id := cmdtest.SubmitMany(t, addr, 1, "-on", "w1", "sleep")[0]
	<-started
	waitRunning(t, b, id)
	cmdtest.NewConsole("").Want(t, []string{"wait", "-timeout", "50ms", "-addr", addr, id}, 125, "", "scagent: error: timed out after 50ms\nscagent: note: the unfinished tasks were not cancelled\n")

	c := cmdtest.NewConsole("")
	c.SignalQueue <- os.Interrupt
	c.Want(t, []string{"wait", "-addr", addr, id}, 130, "", "")
	task, _ := tasks.ParseID(id)
	if r, err := b.Task(task); err != nil || r.State != tasks.StateRunning {
		t.Errorf("the task is %v, %v; want it running", r.State, err)
	}

	ended := make(chan int)
	c = cmdtest.NewConsole("")
	go func() { ended <- command.Run(&c.Env, []string{"wait", "-addr", addr, id}) }()
	cmdtest.NewConsole("").Want(t, []string{"cancel", "-q", "-addr", addr, id}, 0, "", "")
	<-reasons
	if status := <-ended; status != 130 || c.Err.String() != "scagent: w1: cancelled\n" {
		t.Errorf("wait for a cancelled task = %d, %q; want 130", status, c.Err.String())
	}
}

var hungUpRun = tasks.ID{1, 2, 3}

// hangUp answers the first request for the events of a run with the beginning of a stream and then hangs up. It answers
// other requests with an error.
func hangUp(t *testing.T, code string) (addr, id string) {
	t.Helper()
	run := hungUpRun
	asked := false
	return cmdtest.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if asked || !strings.HasSuffix(r.URL.Path, "/events") {
			w.WriteHeader(http.StatusServiceUnavailable)
			json.NewEncoder(w).Encode(api.ErrorBody{Error: &api.Error{Code: code, Message: "the owner is away"}})
			return
		}
		asked = true
		json.NewEncoder(w).Encode(api.StreamEvent{Type: api.StreamSubmitted, Submitted: &api.Submitted{Run: run, Tasks: []api.SubmittedTask{{ID: taskid.Follow(run)}}}})
		http.NewResponseController(w).Flush()
		panic(http.ErrAbortHandler)
	})), run.String()
}

func TestBrokenStreamErrors(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		command []string
		status  int
	}{{[]string{"wait"}, 125}, {[]string{"logs", "-f"}, 1}, {[]string{"logs"}, 1}} {
		soon := func() *cmdtest.Console {
			e := cmdtest.NewConsole("")
			e.Patience = time.Millisecond
			return e
		}
		addr, id := hangUp(t, api.CodeOwnerAway)
		soon().Want(t, append(c.command, "-addr", addr, id), c.status, "", "scagent: error: the owner is away\n")
		addr, id = hangUp(t, api.CodeClosing)
		task := taskid.Follow(hungUpRun).String() // users know a job with one task by the task's ID
		soon().Want(t, append(c.command, "-addr", addr, id), c.status, "",
			"scagent: error: the agent at "+addr+" closed the connection: unexpected EOF\n"+
				"scagent: hint: the job may still be running, so check it with: scagent status "+task+"\n")
	}
}

func TestWaitForMany(t *testing.T) {
	const many = 84 // the command waits for 64 at once
	_, addr := cmdtest.NewAgent(t, cmdtest.WithSleep(nil))
	ids := cmdtest.SubmitMany(t, addr, many, "exit", "5")
	cmdtest.NewConsole("").Want(t, append([]string{"wait", "-q", "-addr", addr}, ids...), many, "", "")
	more := cmdtest.SubmitMany(t, addr, 30, "exit", "5")
	cmdtest.NewConsole("").Want(t, append([]string{"wait", "-q", "-addr", addr}, append(ids, more...)...), 101, "", "")
}
