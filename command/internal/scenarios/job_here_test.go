//go:build integration

package scenarios

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestTasksHere(t *testing.T) {
	t.Parallel()
	started := time.Now().Add(-90 * time.Minute).Format(time.RFC3339)
	addr := cmdtest.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `[{"owner":"ann@a","from":"pool","name":"frames","command":"render","started_at":"`+started+`","cpu_percent":98,"memory_bytes":3145728},
			{"from":"old","command":"sum\u001b","stopping":true,"started_at":"`+started+`"}]`)
	}))

	cmdtest.NewConsole("").Want(t, []string{"tasks", "-here", "-addr", addr}, 0, `OWNER  FROM  NAME     STATE     AGE  CPU  MEMORY
ann@a  pool  frames   running   1h   98%  3.0 MiB
-      old   sum\x1b  stopping  1h   -    -
`, "")
}

func TestEmptyListPointsToTasksHere(t *testing.T) {
	t.Parallel()
	b, addr := cmdtest.NewAgent(t, cmdtest.Script)
	b.Self.Busy = 2

	c := cmdtest.NewConsole("")
	command.Run(&c.Env, []string{"tasks", "-state", "running", "-addr", addr})
	if said := c.Err.String(); !strings.Contains(said, "2 slots are busy") || !strings.Contains(said, "tasks -here") {
		t.Errorf("tasks said %q; want the busy slots and -here", said)
	}
}

func TestAvailableNowWaitsForStoppedTasks(t *testing.T) {
	t.Parallel()
	var body atomic.Value
	var lists atomic.Int32
	addr := cmdtest.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			b, _ := io.ReadAll(r.Body)
			body.Store(strings.TrimSpace(string(b)))
			io.WriteString(w, `{"available":false,"stopping":2,"at_most_once":1}`)
			return
		}

		if n := lists.Add(1); n == 1 {
			io.WriteString(w, `[{"stopping":true}]`)
			return
		}
		io.WriteString(w, `[]`)
	}))

	cmdtest.NewConsole("").Want(t, []string{"available", "-now", "-for", "2h", "off", "-addr", addr}, 0, "",
		"scagent: stopping 2 tasks\nscagent: warning: 1 task will fail, because -attempts 1 doesn't allow a restart\n")
	if want := `{"available":false,"now":true,"for_seconds":7200}`; body.Load() != want || lists.Load() != 2 {
		t.Errorf("the request was %s, followed by %d lists; want %s and 2", body.Load(), lists.Load(), want)
	}
}

func TestErrorsOfHereAndAvailableAreOneLine(t *testing.T) {
	t.Parallel()
	addr := cmdtest.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusBadRequest)
		io.WriteString(w, `{"error":{"code":"bad_request","message":"unknown field \"now\"","unknown_field":"now"}}`)
	}))

	for _, c := range []struct {
		line   string
		status int
		says   string
	}{
		{"available -now off", 1, "restart"},
		{"tasks -here -state done", 2, "-state can't be used with -here"},
		{"available -now on", 2, "only be used with: scagent available off"},
		{"available -for 1h on", 2, "only be used with: scagent available off"},
		{"available -for 0s off", 2, "more than 0"},
		{"available -for 9000h off", 2, "at most"},
	} {
		console := cmdtest.NewConsole("")
		status := command.Run(&console.Env, append(strings.Fields(c.line), "-addr", addr))
		if said := console.Err.String(); status != c.status || !isErrorWithHint(said, c.says) {
			t.Errorf("%s = %d, %q; want %d and one error and a hint with %q", c.line, status, said, c.status, c.says)
		}
	}
}
