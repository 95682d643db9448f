//go:build integration

package scenarios

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestMonitorFilters(t *testing.T) {
	t.Parallel()
	b, addr := cmdtest.NewAgent(t, cmdtest.Script)
	c := cmdtest.NewConsole("")
	ended := make(chan int)
	go func() {
		ended <- command.Run(&c.Env, []string{"monitor", "-addr", addr, "chat.*", "-json", "build.**"})
	}()
	waitFor(t, func() bool { // the monitor does not print events from before its start
		b.Feed().Append(api.Event{Event: "chat.first"})
		return c.Out.String() != ""
	})
	for _, name := range []string{"task", "chat", "build.a.b", "workerAvailable", "chat.last"} {
		b.Feed().Append(api.Event{Event: name, From: "n1"})
	}
	waitFor(t, func() bool { return strings.Contains(c.Out.String(), "chat.last") })
	c.SignalQueue <- os.Interrupt
	if status := <-ended; status != 0 || c.Err.String() != "" {
		t.Errorf("monitor = %d, stderr %q; want 0 and nothing", status, c.Err.String())
	}
	var got []string
	for line := range strings.Lines(c.Out.String()) {
		var e api.Event
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Errorf("line %s: %v", line, err)
		}
		if e.From == "n1" {
			got = append(got, e.Event)
		}
	}
	if fmt.Sprint(got) != "[build.a.b chat.last]" {
		t.Errorf("it prints %v", got)
	}
	cmdtest.NewConsole("").Want(t, []string{"monitor", "build*"}, 2, "",
		"scagent: error: invalid event name \"build*\"\nscagent: hint: use * for one whole part, or ** at the end for one or more, as in build.* and build.**\n")
}

// TestMonitorReconnects expects that monitor continues after the last printed event with the same
// patterns, and fails after a stream without events.
func TestMonitorReconnects(t *testing.T) {
	t.Parallel()
	var queries []string
	addr := cmdtest.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		queries = append(queries, r.URL.RawQuery)
		if n := len(queries); n < 3 {
			fmt.Fprintf(w, "id: %d\nevent: a.b\ndata: {\"seq\":%d,\"time\":\"2026-01-01T00:00:00Z\",\"event\":\"a.b\",\"from\":\"n%d\"}\n\n", n, n, n)
		}
	}))
	cmdtest.NewConsole("").Want(t, []string{"monitor", "-addr", addr, "a.*"}, 1, "00:00:00.000 a.b from n1\n00:00:00.000 a.b from n2\n", "scagent: error: the agent closed the connection\n")
	if got, want := strings.Join(queries, " "), "event=a.%2A after=1&event=a.%2A after=2&event=a.%2A"; got != want {
		t.Errorf("it asked for %s, want %s", got, want)
	}
}
