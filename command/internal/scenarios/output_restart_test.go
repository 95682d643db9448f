//go:build integration

package scenarios

import (
	"encoding/json"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
)

// restarted serves the events of a run of two tasks. The agent ends in the middle of the first answer, and
// the next two requests fail.
func restarted(t *testing.T, before, after []api.StreamEvent) (addr, id string) {
	t.Helper()
	run := tasks.ID{1, 2, 3}
	ids := []tasks.ID{taskid.Follow(run), taskid.Follow(taskid.Follow(run))}
	var requests atomic.Int32
	return cmdtest.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasSuffix(r.URL.Path, "/events") {
			http.NotFound(w, r)
			return
		}

		n := requests.Add(1)
		switch n {
		case 2:
			panic(http.ErrAbortHandler)
		case 3:
			w.WriteHeader(http.StatusServiceUnavailable)
			json.NewEncoder(w).Encode(api.ErrorBody{Error: &api.Error{Code: api.CodeStarting, Message: "not yet"}})
			return
		}
		e := json.NewEncoder(w)
		e.Encode(api.StreamEvent{Type: api.StreamSubmitted, Submitted: &api.Submitted{Run: run, Several: true,
			Tasks: []api.SubmittedTask{{ID: ids[0], Worker: "w1"}, {ID: ids[1], Worker: "w2"}}}})
		events := before
		if n > 1 {
			events = after
		}
		for _, ev := range events {
			ev.Task, ev.Worker, ev.WorkerID = ids[ev.Index], []string{"w1", "w2"}[ev.Index], "x"
			if ev.Type == api.StreamResult {
				ev.Result = &api.TaskStatus{ID: ev.Task, Run: run, Kind: tasks.Command, State: tasks.StateDone, Worker: ev.Worker}
			}
			e.Encode(ev)
		}
		http.NewResponseController(w).Flush()
		if n == 1 {
			panic(http.ErrAbortHandler)
		}
	})), run.String()
}

func output(index int, attempt uint32, stream, text string) api.StreamEvent {
	return api.StreamEvent{Type: api.StreamOutput, Index: index, Attempt: attempt, Stream: stream, DataBase64: []byte(text)}
}

func TestWaitAndLogsSurviveAgentRestart(t *testing.T) {
	t.Parallel()
	done := func(index int) api.StreamEvent {
		return api.StreamEvent{Type: api.StreamResult, Index: index, Attempt: 1}
	}
	before := []api.StreamEvent{output(0, 1, follow.Stdout, "one\ntw"), output(0, 1, follow.Stderr, "e\n"), output(1, 1, follow.Stdout, "x\n"), done(1)}
	after := []api.StreamEvent{output(0, 1, follow.Stdout, "one\ntwo\n"), output(0, 1, follow.Stderr, "e\n"), output(0, 1, follow.Stdout, "three\n"), output(1, 1, follow.Stdout, "x\n"), done(1), done(0)}
	addr, id := restarted(t, before, after)
	cmdtest.NewConsole("").Want(t, []string{"logs", "-f", "-addr", addr, id}, 0, "w1: one\nw2: x\nw1: two\nw1: three\n", "w1: e\n")
	addr, id = restarted(t, before, after)
	cmdtest.NewConsole("").Want(t, []string{"wait", "-addr", addr, id}, 0, "", "")

	// A new attempt that began meanwhile is reported, and the unfinished line of the old attempt is dropped.
	after = []api.StreamEvent{output(0, 2, follow.Stdout, "again\n"), done(1)}
	after = append(after, api.StreamEvent{Type: api.StreamResult, Attempt: 2})
	addr, id = restarted(t, before[:1], after)
	cmdtest.NewConsole("").Want(t, []string{"logs", "-f", "-addr", addr, id}, 0, "w1: one\nw1: again\n",
		"scagent: note: the task restarted on w1 (attempt 2)\n"+
			"scagent: warning: w1: ignore the task's earlier output on stdout, because its new output is different\n")

	// A new attempt that repeats the printed bytes continues the unfinished line.
	after[0] = output(0, 2, follow.Stdout, "one\ntwo\n")
	addr, id = restarted(t, before[:1], after)
	cmdtest.NewConsole("").Want(t, []string{"logs", "-f", "-q", "-addr", addr, id}, 0, "w1: one\nw1: two\n", "")
}
