package top

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/apitest"
)

func TestOutputKeepsOnlyEarlierAttemptsThatFailed(t *testing.T) {
	for _, c := range []struct {
		name  string
		first tasks.Outcome
		want  int
	}{
		{"moved", tasks.Outcome{Code: tasks.Cancelled, Fault: tasks.FaultStopped}, 1},
		{"failed", tasks.Outcome{Code: tasks.Exit, Exit: 1}, 2},
	} {
		run := func(_ context.Context, a *execution.Attempt) tasks.Outcome {
			fmt.Fprintln(a.Stdout, "epoch")
			time.Sleep(time.Second)
			if a.N == 1 {
				return c.first
			}
			return tasks.Outcome{}
		}

		synctest.Test(t, func(t *testing.T) {
			h := server.NewHandler(apitest.NewDurable(t, run), server.Options{})
			cl := client.ForHandler(h)
			defer cl.Close()

			s, err := cl.Submit(t.Context(), api.SubmitRequest{Task: api.TaskSpec{Kind: tasks.Command, Argv: []string{"x"}}, Options: api.OptionsSpec{Retry: 1}})
			if err != nil {
				t.Fatal(err)
			}

			shown := newTail()
			follow(t.Context(), func() (*client.Client, error) { return client.ForHandler(h), nil }, s.Run, shown)
			lines, _, _ := shown.read(0, 100)
			if got := strings.Count(fmt.Sprint(lines), "epoch"); got != c.want {
				t.Errorf("%s: the output is %v, want the line of the task %d times", c.name, lines, c.want)
			}
		})
	}
}
