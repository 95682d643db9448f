//go:build integration

package scenarios

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/suite"
)

// consoleWithFaultAfterEvents returns a console whose agent answers with a fault for some time after the last event of a job.
func consoleWithFaultAfterEvents(c *agenttest.Cluster, lasts time.Duration, fault http.HandlerFunc) *cmdtest.Console {
	healthy := c.Agent(submitter).APIHandler()
	var faultEnd atomic.Int64

	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if time.Now().UnixNano() < faultEnd.Load() {
			fault(w, r)
			return
		}

		healthy.ServeHTTP(w, r)
		if strings.HasSuffix(r.URL.Path, "/events") {
			faultEnd.Store(time.Now().Add(lasts).UnixNano())
		}
	})

	con := cmdtest.NewConsole("")
	con.FindAgent = func(string) (*client.Client, error) { return client.ForHandler(handler), nil }
	return con
}

func answerStarting(w http.ResponseWriter, _ *http.Request) {
	w.WriteHeader(http.StatusServiceUnavailable)
	json.NewEncoder(w).Encode(api.ErrorBody{Error: &api.Error{Code: api.CodeStarting, Message: "the agent is starting"}})
}

func answerUnknown(w http.ResponseWriter, _ *http.Request) {
	w.WriteHeader(http.StatusNotFound)
	json.NewEncoder(w).Encode(api.ErrorBody{Error: &api.Error{Code: api.CodeUnknownTask, Message: "no such run"}})
}

// answerWith answers with the state in which a restarted agent has found a list.
func answerWith(list api.RunSummary) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { json.NewEncoder(w).Encode(list) }
}

func TestInterruptedMapIsNotDoneIfAgentRestartsAfterLastEvent(t *testing.T) {
	faults := map[string]struct {
		lasts  time.Duration
		answer http.HandlerFunc
	}{
		"agent is back soon":      {10 * time.Second, answerStarting},
		"agent stays away":        {suite.Amount(time.Hour, 24*time.Hour), answerStarting},
		"agent has lost the end":  {time.Minute, answerWith(api.RunSummary{Growing: true, Count: 2, Done: 2})},
		"agent runs a task again": {time.Minute, answerWith(api.RunSummary{Growing: true, Count: 2, Done: 1, Queued: 1})},
		"agent has lost a result": {time.Minute, answerWith(api.RunSummary{Interrupted: true, Count: 2, Done: 1, Cancelled: 1})},
	}

	for name, fault := range faults {
		for _, follower := range []string{"wait", "attach"} {
			t.Run(follower+", "+name, func(t *testing.T) {
				suite.ThoroughUnless(t, follower == "wait")
				synctest.Test(t, func(t *testing.T) {
					c, _ := newFilterPool(t, echoLine)
					con := slowMapConsole(c, 0)
					time.AfterFunc(150*time.Second, func() { con.SignalQueue <- os.Interrupt })
					command.Run(&con.Env, []string{"map", "echo"})

					late := consoleWithFaultAfterEvents(c, fault.lasts, fault.answer)
					if status := command.Run(&late.Env, []string{follower, "last"}); status != cmdutil.ExitOwn {
						t.Errorf("%s = %d, want %d: %s", follower, status, cmdutil.ExitOwn, &late.Err)
					}
					wantInterrupted(t, c)
				})
			})
		}
	}
}

func TestWaitOutlastsRestartAfterLastEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newFilterPool(t, echoLine)
		go command.Run(&slowMapConsole(c, 0).Env, []string{"map", "echo"})
		time.Sleep(150 * time.Second)

		con := consoleWithFaultAfterEvents(c, 10*time.Second, answerStarting)
		if status := command.Run(&con.Env, []string{"wait", "last"}); status != 0 {
			t.Errorf("wait = %d: %s", status, &con.Err)
		}
	})
}

func TestWaitSucceedsForWholeListThatAgentRemovesAtItsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newFilterPool(t, func(context.Context, *execution.Attempt, io.Reader) { time.Sleep(time.Minute) })
		pipeThrough(t, c, "map -detach echo ::: 1 2", "")

		con := consoleWithFaultAfterEvents(c, time.Hour, answerUnknown)
		if status := command.Run(&con.Env, []string{"wait", "last"}); status != 0 {
			t.Errorf("wait = %d: %s", status, &con.Err)
		}
	})
}
