package jobcmd

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

func TestWaitSaysOnceWhyJobIsStalled(t *testing.T) {
	noRoom := api.RunSummary{Waits: phrase.FilesWaitText + "n1", Wait: &tasks.Wait{Code: tasks.WaitFiles}}
	noWorker := api.RunSummary{Waits: "1 is too old", Wait: &tasks.Wait{Code: tasks.WaitNoMatch}}

	synctest.Test(t, func(t *testing.T) {
		answers := []api.RunSummary{{}, {Waits: "all slots busy"}, noWorker, noWorker, noRoom}
		cl := client.ForHandler(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			json.NewEncoder(w).Encode(answers[0])
			answers = append(answers[1:], noRoom)
		}))
		defer cl.Close()

		c := cmdtest.NewConsole("")
		w := &waiter{env: &c.Env, client: cl}

		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		w.explainStall(ctx, tasks.ID{})

		got := strings.Split(strings.TrimSpace(c.Err.String()), "\n")
		if len(got) != 2 || !strings.HasSuffix(got[0], noWorker.Waits) || !strings.HasSuffix(got[1], noRoom.Waits) {
			t.Errorf("wait says %q, want one line for each reason", got)
		}
	})
}
