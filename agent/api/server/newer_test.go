package server_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/apitest"
)

// newerKeepers is the transport to keepers that give one answer to each request about jobs.
type newerKeepers struct {
	jobs.Keeping
	status int
	body   string
}

func (k *newerKeepers) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	if r.URL.Path != server.PoolPrefix+"ready" {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(k.status)
		io.WriteString(w, k.body)
	}
	return w.Result(), nil
}

func TestAnswersOfNewerKeepersKeepUnknownFields(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		id := tasks.ID{1, 2, 3}
		pool := membership.Member{ID: id.Owner(), Name: "pool", Status: membership.Alive}
		pool.Traits = membership.Replicated

		keepers := &newerKeepers{}
		owners := &server.Owners{
			Self:      "self",
			Members:   func() []membership.Member { return []membership.Member{pool} },
			MayAsk:    func() error { return nil },
			Keeping:   keepers,
			Transport: keepers,
			Pool:      jobs.Peers{Transport: keepers},
			WhilePresent: func(ctx context.Context, _ string) (context.Context, context.CancelFunc) {
				return context.WithCancel(ctx)
			},
		}
		h := server.NewHandler(linkedAgent{apitest.New(t, run), owners, owners.Elsewhere}, server.Options{})

		const submission = `{"task":{"kind":"command","argv":["echo"]},"options":{"key":"k"}}`
		requests := []struct{ method, path, body string }{
			{"POST", "/v1/tasks", submission},
			{"POST", "/v1/tasks?follow=1", submission},
			{"POST", "/v1/batches", `{"detached":true}`},
			{"POST", "/v1/tasks/ID/retry", ""},
			{"POST", "/v1/tasks/ID/retry?dry_run=1", ""},
			{"GET", "/v1/tasks/ID/retry", ""},
			{"GET", "/v1/runs/ID", ""},
			{"POST", "/v1/tasks/ID/cancel", ""},
		}
		answers := map[int]string{
			http.StatusOK:         `{"later":1}`,
			http.StatusConflict:   `{"error":{"code":"no_match","later":1,"message":"no"}}`,
			http.StatusBadRequest: `{"error":{"code":"bad_task","later":1,"message":"no","node":"pool"}}`,
		}

		for status, want := range answers {
			keepers.status = status
			keepers.body = strings.Replace(want, `,"node":"pool"`, "", 1)

			for _, r := range requests {
				got := ask(t, h, r.method, strings.Replace(r.path, "ID", id.String(), 1), r.body)
				if got.Code != status || strings.TrimSpace(got.Body.String()) != want {
					t.Errorf("%s %s = %d %s; want %d %s", r.method, r.path, got.Code, got.Body, status, want)
				}
			}
		}
	})
}
