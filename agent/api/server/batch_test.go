package server_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/test/harness/apitest"
)

// Package client has the other tests of batches.
func TestBadBatches(t *testing.T) {
	h := server.NewHandler(apitest.New(t, run), server.Options{})
	for _, c := range []struct {
		name, body string
		words      string
	}{
		{"nothing", "", "empty"},
		{"no JSON", "{\n", "ends too early"},
		{"an unknown field", `{"task":{}}` + "\n", "unknown field"},
		{"two on a line", "{}{}\n", "extra data after"},
	} {
		t.Run(c.name, func(t *testing.T) {
			ask(t, h, "POST", "/v1/batches", c.body).refused(http.StatusBadRequest, api.CodeBadRequest, c.words)
		})
	}
	ask(t, h, "POST", "/v1/batches", "{}\n", "Content-Type", "application/json").refused(http.StatusUnsupportedMediaType, api.CodeBadType, api.NDJSON)
	h = server.NewHandler(apitest.New(t, run), server.Options{Hosts: []string{"scagent"}})
	ask(t, h, "POST", "/v1/batches", "{}\n", "Content-Type", "application/x-www-form-urlencoded").refused(http.StatusUnsupportedMediaType, api.CodeBadType, api.NDJSON)
}

func TestCancelQueuedRejectsReason(t *testing.T) {
	b := apitest.New(t, run)
	h := server.NewHandler(b, server.Options{})
	s := submitted(t, h, `{"task":{"kind":"command","argv":["echo"]}}`)
	ask(t, h, "POST", "/v1/tasks/"+s.Run.String()+"/cancel", `{"queued":true,"reason":"kill"}`).refused(http.StatusBadRequest, api.CodeBadRequest, "can't be used together")
}

func TestBatchAsOneJSONValue(t *testing.T) {
	const list = `"tasks": [
{"kind": "command", "argv": ["echo", "one"], "env": {"UPPER": "1"}},
{"kind": "command",
"argv": ["echo", "two"]}
]`

	synctest.Test(t, func(t *testing.T) {
		b := apitest.NewDurable(t, run)
		h := server.NewHandler(b, server.Options{})
		post := func(body string) answer {
			return ask(t, h, "POST", "/v1/batches", body, "Content-Type", "application/json")
		}

		if _, out := events(t, post(`{"limit": 1, `+list+`}`)); out != "one\ntwo\n" {
			t.Errorf("the output is %q, want that of both tasks", out)
		}

		var s api.Submitted
		post(`{"detached": true, ` + list + `}`).into(&s)
		time.Sleep(time.Second)
		if got, _, err := b.Overview(s.Run); got.Done != 2 {
			t.Errorf("the detached batch is %+v, %v; want 2 tasks done", got, err)
		}

		// curl -d sends one line, and not the type of JSON.
		oneLine := strings.ReplaceAll(`{"limit": 1, `+list+`}`, "\n", "")
		if _, out := events(t, ask(t, h, "POST", "/v1/batches", oneLine)); out != "one\ntwo\n" {
			t.Errorf("without a type the output is %q, want that of both tasks", out)
		}

		post(`{"tasks": {}}`).refused(400, api.CodeBadRequest, "tasks")
		post(`{"detached": true, "tasks": [{"kind": "command"}]}`).refused(400, api.CodeBadTask)
		post(`{"detached": true, "tasks": [{"Kind": "command"}]}`).refused(400, api.CodeBadRequest, "lower case")
		post(strings.Repeat(" ", 16<<20+1)).refused(413, api.CodeTooLarge, api.NDJSON)
	})
}
