package jobs

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
)

func TestWaitSaysThatFilesWaitForRoom(t *testing.T) {
	const waits = tasks.FilesWaitText + "n1"
	synctest.Test(t, func(t *testing.T) {
		answers := []string{"", "all slots busy", waits}
		cl := client.ForHandler(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			json.NewEncoder(w).Encode(api.RunSummary{Waits: answers[0]})
			answers = answers[1:]
		}))
		defer cl.Close()

		c := cmdtest.NewConsole("")
		w := &waiter{env: &c.Env, client: cl}
		w.explainNoRoom(t.Context(), tasks.ID{})

		if got := c.Err.String(); !strings.HasSuffix(got, waits+"\n") || strings.Count(got, "\n") != 1 {
			t.Errorf("wait says %q, want one line with %q", got, waits)
		}
	})
}
