//go:build integration

package scenarios

import (
	"context"
	"encoding/json"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/apitest"
)

func TestQuietFetchBringsRemadeTempFileToOutDirOfJob(t *testing.T) {
	const hashOfA = "ca978112ca1bbdcafac231b39a23dc4da786eff8147c4e72b9807785afee48bb"
	l := newDurableLab(t, func(**apitest.Backend) apitest.Run {
		return func(context.Context, *execution.Attempt) tasks.Outcome {
			return tasks.Outcome{Temp: []tasks.OutputFile{{Name: "f", Mode: 0o644, Content: tasks.Content{Blob: hashOfA, Size: 1}}}}
		}
	})
	id := strings.TrimSpace(l.call(0, "", "submit", "-q", "-detach", "-out-temp", "f", "-out-dir", "d", "x"))
	l.call(0, "", "wait", id)

	var remade atomic.Bool
	mux := http.NewServeMux()
	mux.Handle("/", server.NewHandler(l, server.Options{}))
	mux.HandleFunc("/v1/tasks/{id}/files/", func(w http.ResponseWriter, _ *http.Request) {
		if remade.Load() {
			w.Write([]byte("a"))
			return
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusGone)
		json.NewEncoder(w).Encode(api.ErrorBody{Error: &api.Error{Code: api.CodeTempLost, Message: "lost"}})
	})
	mux.HandleFunc("/v1/tasks/{id}/remake", func(w http.ResponseWriter, r *http.Request) {
		answer := map[string]any{"job": r.PathValue("id")}
		if askedBefore := remade.Swap(true); !askedBefore {
			answer["wait"] = tasks.Wait{}
		}
		w.Header().Set("Content-Type", "application/json")
		json.NewEncoder(w).Encode(answer)
	})
	l.addr = cmdtest.Serve(t, mux)

	c := cmdtest.NewConsole("")
	if status := command.Run(&c.Env, []string{"fetch", "-addr", l.addr, "-q", id, "f"}); status != 0 || c.Err.String() != "" {
		t.Errorf("fetch -q = %d, %q; want success without a message", status, &c.Err)
	}
	if _, err := os.Stat("d/f"); err != nil {
		t.Error(err)
	}
}
