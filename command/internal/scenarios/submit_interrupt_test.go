//go:build integration

package scenarios

import (
	"context"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/apitest"
)

// A program usually sends SIGTERM only once, so the command must end even if the agent hangs.
func TestSIGTERMWithUnresponsiveAgent(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		hang string // the end of the path that is never answered
		args []string
		want string
	}{
		{"submit is not accepted", "/v1/tasks", []string{"submit"}, "may have accepted the job"},
		{"submit is not stopped", "/cancel", []string{"submit"}, "can't stop job"},
		{"map is not accepted", "/v1/batches", []string{"map"}, "may have accepted the job"},
		{"map is not stopped", "/cancel", []string{"map", "-lb"}, "can't stop job"},
	} {
		t.Run(c.name, func(t *testing.T) {
			reached := make(chan struct{}, 10)
			b := apitest.New(t, func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
				a.Stdout.Write([]byte("running\n"))
				reached <- struct{}{}
				<-ctx.Done()
				return tasks.Outcome{Code: tasks.Cancelled}
			})
			over := make(chan struct{})
			h := server.NewHandler(b, server.Options{})
			addr := cmdtest.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if strings.HasSuffix(r.URL.Path, c.hang) {
					if c.hang != "/cancel" {
						reached <- struct{}{}
					}
					<-over
					return
				}
				h.ServeHTTP(w, r)
			}))
			t.Cleanup(func() { close(over) })
			con := cmdtest.NewConsole("")
			con.TermAnswer = 50 * time.Millisecond
			go func() {
				<-reached

				// The task may start before the command knows its id. The output arrives after the id.
				for c.hang == "/cancel" && con.Out.String() == "" && t.Context().Err() == nil {
					time.Sleep(time.Millisecond)
				}
				con.SignalQueue <- syscall.SIGTERM
			}()
			args := append(c.args, "-addr", addr, "sleep", "1000")
			if c.args[0] == "map" {
				args = append(args, ":::", "a")
			}
			if status := command.Run(&con.Env, args); status != cmdutil.ExitCancelled || !strings.Contains(con.Err.String(), c.want) {
				t.Errorf("status %d, want %d, and on standard error %q:\n%s", status, cmdutil.ExitCancelled, c.want, con.Err.String())
			}
		})
	}
}
