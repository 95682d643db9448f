//go:build integration

package scenarios

import (
	"encoding/json"
	"errors"
	"os"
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

// mergingData is a backend that serves PATCH /v1/data.
type mergingData struct{ *apitest.Backend }

func (b mergingData) ChangeData(change api.DataChange) error {
	data, err := change.Apply(b.Pool[0].Data)
	if err != nil {
		return err
	}
	return b.SetData(data)
}

func TestSimpleCommands(t *testing.T) {
	t.Parallel()
	b, _ := cmdtest.NewAgent(t, cmdtest.Script)
	b.Pool[0].Data = json.RawMessage(`{"a":1}`)
	addr := cmdtest.Serve(t, server.NewHandler(mergingData{b}, server.Options{}))
	b.Pool[0].Addr, b.Pool[0].Port = "10.0.0.1", 44201
	run := func(args ...string) []string { return append(args, "-addr", addr) }

	cmdtest.NewConsole("").Want(t, run("available", "off"), 0, "", "")
	if b.State().Available {
		t.Error("available off did nothing")
	}
	cmdtest.NewConsole("").Want(t, run("available", "on"), 0, "", "")
	if !b.State().Available {
		t.Error("available on did nothing")
	}
	cmdtest.NewConsole("").Want(t, run("data"), 0, `{"a":1}`+"\n", "")
	cmdtest.NewConsole("").Want(t, run("data", "b=x", "a=2"), 0, "", "")
	if got := string(b.State().Data); got != `{"a":2,"b":"x"}` {
		t.Errorf("data is %s", got)
	}
	cmdtest.NewConsole("").Want(t, run("data", `[1]`), 0, "", "")
	if got := string(b.State().Data); got != `[1]` {
		t.Errorf("data is %s", got)
	}
	cmdtest.NewConsole("").Want(t, run("join", "10.0.0.5", "10.0.0.6"), 0, "", "scagent: joined the pool through 2 of 2 addresses\n")
	cmdtest.NewConsole("").Want(t, run("join", "-q", "10.0.0.7"), 0, "", "")
	cmdtest.NewConsole("").Want(t, run("join", "-json", "10.0.0.8"), 0, "{\"joined\":1}\n", "")
	if got := strings.Join(b.State().Joined, " "); got != "10.0.0.5 10.0.0.6 10.0.0.7 10.0.0.8" {
		t.Errorf("joined at %s", got)
	}
	cmdtest.NewConsole("").Want(t, run("members", "-role", "master"), 0,
		"NAME  ADDRESS         ROLES   STATUS  SLOTS  AVAILABLE  DATA\nm     10.0.0.1:44201  master  alive   -      -          {\"a\":1}\n", "")
	cmdtest.NewConsole("").Want(t, run("members", "-json", "-role", "worker"), 0, "[]\n", "")
	cmdtest.NewConsole("").Want(t, run("drain"), 0, "", "")
	if !b.State().Drained {
		t.Error("drain did nothing")
	}
	cmdtest.NewConsole("").Want(t, run("leave"), 0, "", "")
	if !b.State().Left {
		t.Error("leave did nothing")
	}

	b.Fail = errors.New("no\x1b[2J")
	for _, args := range [][]string{{"available", "on"}, {"data", "a=1"}, {"join", "x"}, {"drain"}, {"leave"}} {
		c := cmdtest.NewConsole("")
		if status := command.Run(&c.Env, run(args...)); status != 1 || c.Out.String() != "" || strings.Count(c.Err.String(), "\n") != 1 || strings.Contains(c.Err.String(), "\x1b") {
			t.Errorf("%v = %d, stderr %q; want 1 and one clean line", args, status, c.Err.String())
		}
	}
}

func TestInfo(t *testing.T) {
	t.Parallel()
	b, addr := cmdtest.NewAgent(t, cmdtest.Script)
	b.Self = api.Info{Name: "n1", ID: "abc", Roles: []string{"worker", "master"}, Kinds: []tasks.Kind{tasks.Command}, Slots: 2, Available: true,
		Trust: "everyone\nmay", Pid: 7, Socket: "/run/1.sock", SocketMode: "0660", SocketGroup: "ops", HTTP: "http://127.0.0.1:1", TokenFile: "/t", Limits: map[string]int64{"b": 2, "a": 1}, Counters: map[string]uint64{"x": 3}}
	cmdtest.NewConsole("").Want(t, []string{"info", "-addr", addr}, 0, `Name:        n1
Id:          abc
Roles:       worker, master
Trust:       everyone\nmay
Kinds:       command
Policy:      {}
Slots:       0 busy of 2
Available:   yes
Pid:         7
Socket:      /run/1.sock, mode 0660, group ops
HTTP:        http://127.0.0.1:1, token in /t
Goroutines:  0
Limit a:     1
Limit b:     2
Counter x:   3
`, "")
	c := cmdtest.NewConsole("")
	var info api.Info
	if status := command.Run(&c.Env, []string{"info", "-json", "-addr", addr}); status != 0 || json.Unmarshal([]byte(c.Out.String()), &info) != nil || info.Pid != 7 {
		t.Errorf("info -json = %d, %s", status, c.Out.String())
	}
}

func TestStatusAndCancel(t *testing.T) {
	t.Parallel()
	started, reasons := make(chan struct{}, 2), make(chan error, 2)
	b, addr := cmdtest.NewAgent(t, sleeper(started, false, reasons))
	c := cmdtest.NewConsole("")
	if status := command.Run(&c.Env, []string{"submit", "-addr", addr, "-all", "-detach", "x"}); status != 0 {
		t.Fatal(c.Err.String())
	}
	run := strings.TrimSpace(c.Out.String())
	<-started
	<-started
	task := b.Tasks(tasks.ID{}, nil, 1)[0].ID.String()
	waitRunning(t, b, task)

	status := func(id string, want ...string) {
		t.Helper()
		c := cmdtest.NewConsole("")
		if got := command.Run(&c.Env, []string{"status", "-addr", addr, id}); got != 0 {
			t.Errorf("status %s = %d: %s", id, got, c.Err.String())
		}
		for _, w := range want {
			if !strings.Contains(c.Out.String(), w) {
				t.Errorf("status %s lacks %q:\n%s", id, w, c.Out.String())
			}
		}
	}
	status(run, "Tasks:    0/2 done, 2 running", "w1", "w2", "COMMAND")
	status(task, "Task:     "+task, "Run:      "+run, "State:    running")
	cmdtest.NewConsole("").Want(t, []string{"cancel", "-addr", addr, task}, 0, "", "scagent: cancelled 1 task\n")
	<-reasons
	// A task that is being stopped has not ended, so cancel would count it again.
	if c := cmdtest.NewConsole(""); command.Run(&c.Env, []string{"wait", "-addr", addr, task}) != 130 {
		t.Errorf("wait for the cancelled task: %s", c.Err.String())
	}
	cmdtest.NewConsole("").Want(t, []string{"cancel", "-json", "-addr", addr, run}, 0, "{\"stopped\":1}\n", "")
	<-reasons
	id, _ := tasks.ParseID(run)
	r, err := b.Run(id)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := r.Wait(t.Context()); err != nil {
		t.Fatal(err)
	}
	status(task, "State:       cancelled", "Ended with:  cancelled")
	cmdtest.NewConsole("").Want(t, []string{"cancel", "-addr", addr, run}, 0, "", "scagent: nothing to cancel: all tasks have already finished or been cancelled\n")

	const nobody = "aaaaaaaaaaaaaaaaaaaaaaaaae"
	for _, command := range []string{"status", "cancel"} {
		c := cmdtest.NewConsole("")
		if got := cmdtest.Run(&c.Env, []string{command, "-addr", addr, nobody}); got != 1 || !strings.Contains(c.Err.String(), nobody) {
			t.Errorf("%s of an unknown id = %d, %q", command, got, c.Err.String())
		}
	}
}

func TestMonitorPrintsUntilInterrupted(t *testing.T) {
	t.Parallel()
	for _, format := range []string{"text", "json"} {
		b, addr := cmdtest.NewAgent(t, cmdtest.Script)
		c := cmdtest.NewConsole("")
		args := []string{"monitor", "-addr", addr}
		if format == "json" {
			args = append(args, "-json")
		}
		ended := make(chan int)
		go func() { ended <- command.Run(&c.Env, args) }()
		// The monitor does not print events from before its start, so the event is repeated.
		deadline := time.After(10 * time.Second)
		for c.Out.String() == "" {
			b.Feed().Append(api.Event{Event: "workerAvailable", Member: &api.Member{Name: "n\x1b1", Status: "alive", Roles: []string{"worker"}, Data: json.RawMessage(`{"a":1}`)}})
			select {
			case <-deadline:
				t.Fatal("the monitor prints nothing")
			case <-time.After(5 * time.Millisecond):
			}
		}
		c.SignalQueue <- os.Interrupt
		if status := <-ended; status != 0 || c.Err.String() != "" {
			t.Errorf("monitor = %d, stderr %q; want 0 and nothing", status, c.Err.String())
		}
		line, _, _ := strings.Cut(c.Out.String(), "\n")
		var e api.Event
		if format == "json" {
			if err := json.Unmarshal([]byte(line), &e); err != nil || e.Member == nil || e.Member.Name != "n\x1b1" {
				t.Errorf("line %s: %v", line, err)
			}
		} else if !strings.HasSuffix(line, ` workerAvailable n\x1b1 alive worker {"a":1}`) {
			t.Errorf("line %q", line)
		}
	}
}

func TestMembersWatchPrintsChanges(t *testing.T) {
	t.Parallel()
	_, addr := cmdtest.NewAgent(t, cmdtest.Script)
	c := cmdtest.NewConsole("")
	ended := make(chan int)
	go func() { ended <- command.Run(&c.Env, []string{"members", "-watch", "-addr", addr}) }()
	deadline := time.After(10 * time.Second)
	for c.Out.String() == "" {
		select {
		case <-deadline:
			t.Fatal("members -watch prints nothing")
		case <-time.After(5 * time.Millisecond):
		}
	}
	c.SignalQueue <- os.Interrupt
	if status := <-ended; status != 0 || c.Err.String() != "" || strings.Count(c.Out.String(), "NAME") != 1 {
		t.Errorf("members -watch = %d, %q, stderr %q; want the list once", status, c.Out.String(), c.Err.String())
	}
}

func TestClosedStdoutEndsCommandsSilently(t *testing.T) {
	t.Parallel()
	_, addr := cmdtest.NewAgent(t, cmdtest.Script)
	for _, args := range [][]string{{"members", "-addr", addr}, {"info", "-addr", addr}, {"help"}, {"version", "-json"}} {
		c := cmdtest.NewConsole("")
		c.Stdout = closedPipe{}
		c.Want(t, args, 141, "", "")
	}
}
