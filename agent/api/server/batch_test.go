package server_test

import (
	"net/http"
	"testing"

	"github.com/scagent/scagent/agent/api/schema"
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
		{"two on a line", "{}{}\n", "goes on after"},
	} {
		t.Run(c.name, func(t *testing.T) {
			ask(t, h, "POST", "/v1/batches", c.body).refused(http.StatusBadRequest, schema.CodeBadRequest, c.words)
		})
	}
	ask(t, h, "POST", "/v1/batches", "{}\n", "Content-Type", "application/json").refused(http.StatusUnsupportedMediaType, schema.CodeBadType, schema.NDJSON)
	h = server.NewHandler(apitest.New(t, run), server.Options{Hosts: []string{"scagent"}})
	ask(t, h, "POST", "/v1/batches", "{}\n", "Content-Type", "application/x-www-form-urlencoded").refused(http.StatusUnsupportedMediaType, schema.CodeBadType, schema.NDJSON)
}

func TestCancelQueuedRejectsReason(t *testing.T) {
	b := apitest.New(t, run)
	h := server.NewHandler(b, server.Options{})
	s := submitted(t, h, `{"task":{"kind":"command","argv":["echo"]}}`)
	ask(t, h, "POST", "/v1/tasks/"+s.Run.String()+"/cancel", `{"queued":true,"reason":"kill"}`).refused(http.StatusBadRequest, schema.CodeBadRequest, "exclude each other")
}
