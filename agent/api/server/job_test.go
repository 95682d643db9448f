package server_test

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/apitest"
)

func TestPagesOfJobsHaveNewestResultsAtFirstIDs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mended atomic.Bool
		b := apitest.NewDurable(t, func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
			if mended.Load() {
				return tasks.Outcome{}
			}
			return run(ctx, a)
		})
		h := server.NewHandler(b, server.Options{})

		var jobs []api.Submitted
		for _, program := range []string{"exit", "exit", "echo"} {
			s := submitted(t, h, `{"task":{"kind":"command","argv":["`+program+`"]}}`)
			ended(t, b, s.Run)
			jobs = append(jobs, s)
		}
		retried, failed, done := jobs[0].Tasks[0].ID, jobs[1].Tasks[0].ID, jobs[2].Tasks[0].ID

		mended.Store(true)
		var round api.Submitted
		ask(t, h, "POST", "/v1/tasks/"+retried.String()+"/retry", "").into(&round)
		ended(t, b, round.Run)

		start := jobs[0].Run
		for query, want := range map[string][]tasks.ID{
			fmt.Sprint("after=", start):                         {retried, failed, done},
			fmt.Sprint("after=", done):                          nil,
			fmt.Sprint("state=done&limit=1&after=", start):      {retried},
			fmt.Sprint("state=done&limit=1&after=", retried):    {done},
			fmt.Sprint("state=failed&limit=1&after=", start):    {failed},
			fmt.Sprint("state=done&newest=1&before=", done):     {retried},
			fmt.Sprint("limit=2&newest=1&before=", round.Run):   {failed, done},
			fmt.Sprint("state=failed&newest=1&before=", failed): nil,
		} {
			var list []api.TaskStatus
			ask(t, h, "GET", "/v1/tasks?job=1&"+query, "").into(&list)

			var got []tasks.ID
			for _, task := range list {
				got = append(got, task.ID)
				if task.ID == retried && (task.State != tasks.StateDone || task.Retry != round.Tasks[0].ID) {
					t.Errorf("%s: the retried task is %+v, want the result of its retry", query, task)
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s lists %v, want %v", query, got, want)
			}
		}
	})
}
