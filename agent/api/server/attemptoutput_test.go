package server_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/apitest"
)

// failsTwice prints the number of its attempt, except in the second. Only the third succeeds.
func failsTwice(_ context.Context, a *execution.Attempt) tasks.Outcome {
	if a.N != 2 {
		fmt.Fprint(a.Stdout, "attempt ", a.N)
	}
	if a.N < 3 {
		return tasks.Outcome{Code: tasks.Exit, Exit: 1}
	}
	return tasks.Outcome{}
}

func TestOutputOfOneAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := apitest.New(t, failsTwice)
		h := server.NewHandler(b, server.Options{})
		s := submitted(t, h, `{"task":{"kind":"command","argv":["x"]},"options":{"retry":2}}`)
		ended(t, b, s.Run)
		task := "/v1/tasks/" + s.Tasks[0].ID.String()

		var status api.TaskStatus
		ask(t, h, "GET", task, "").into(&status)
		for i, want := range []int64{9, 0, 0} {
			if got := status.Attempts[i].OutputBytes; got != want {
				t.Errorf("attempt %d has output_bytes %d, want %d", i+1, got, want)
			}
		}

		for query, want := range map[string]string{"1": "attempt 1", "1&stream=stderr": "", "2": "", "3": "attempt 3"} {
			if a := ask(t, h, "GET", task+"/output?attempt="+query, ""); a.Code != 200 || a.Body.String() != want {
				t.Errorf("attempt=%s gives %d %q, want %q", query, a.Code, a.Body, want)
			}
		}

		for _, path := range []string{task + "/output", "/v1/runs/" + s.Run.String() + "/events"} {
			ask(t, h, "GET", path+"?attempt=4", "").refused(404, "unknown_attempt", "has no attempt 4")
			ask(t, h, "GET", path+"?attempt=0", "").refused(400, "bad_request", "starting at 1")
			ask(t, h, "GET", path+"?attempt=1&follow=1", "").refused(400, "bad_request", "can't be used together")
		}
	})
}
