package server_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/apitest"
)

const (
	detachedHead = `{"detached":true}` + "\n"
	echoLine     = `{"kind":"command","argv":["echo"]}` + "\n"
)

// handOver submits a detached batch of n tasks, waits for its end, and returns its id.
func handOver(t *testing.T, b *apitest.Backend, h http.Handler, n int) string {
	t.Helper()
	ask(t, h, "POST", "/v1/batches", detachedHead+strings.Repeat(echoLine, n), "Content-Type", api.NDJSON)
	id := b.Runs(1)[0].Run.String()
	ask(t, h, "GET", "/v1/runs/"+id+"/events?output=0", "")
	return id
}

// largestWrite records the size of the largest write of a response.
type largestWrite struct {
	*httptest.ResponseRecorder
	n int
}

func (w *largestWrite) Write(b []byte) (int, error) {
	w.n = max(w.n, len(b))
	return w.ResponseRecorder.Write(b)
}

func TestStoredEventsAreNotCollectedInMemory(t *testing.T) {
	const each, n = 50 << 10, 40
	b := apitest.NewDurable(t, func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		a.Stdout.Write(bytes.Repeat([]byte("x"), each))
		return tasks.Outcome{}
	})
	h := server.NewHandler(b, server.Options{})
	w := &largestWrite{ResponseRecorder: httptest.NewRecorder()}
	h.ServeHTTP(w, httptest.NewRequest("GET", "/v1/runs/"+handOver(t, b, h, n)+"/events?follow=0", nil))
	if results := strings.Count(w.Body.String(), `"type":"result"`); results != n || w.n > 2*each {
		t.Errorf("the response has %d results, and a write of %d bytes; want %d, one at a time", results, w.n, n)
	}
}

func TestOutputOfEmptyRunIsRefused(t *testing.T) {
	b := apitest.NewDurable(t, run)
	h := server.NewHandler(b, server.Options{})
	ask(t, h, "GET", "/v1/tasks/"+handOver(t, b, h, 0)+"/output", "").refused(http.StatusBadRequest, api.CodeBadRequest, "is a job, not a task")
}

// lostClient is the rest of a body whose connection breaks. A server then ends the context of the request.
type lostClient struct{ cancel func() }

func (c lostClient) Read([]byte) (int, error) {
	c.cancel()
	return 0, io.EOF
}

func TestBatchWithRejectedTaskEndsAsInterrupted(t *testing.T) {
	b := apitest.NewDurable(t, run)
	ask(t, server.NewHandler(b, server.Options{}), "POST", "/v1/batches", "{}\n"+echoLine+`{"kind":"command"}`+"\n", "Content-Type", api.NDJSON)
	if s := b.Runs(1)[0]; !s.Interrupted || s.Done != 1 {
		t.Errorf("the run is %+v, want that it was interrupted after one task", s)
	}
}

func TestBatchWhoseBodyBreaksEndsAsInterrupted(t *testing.T) {
	b := apitest.NewDurable(t, run)
	ctx, cancel := context.WithCancel(t.Context())
	body := io.MultiReader(strings.NewReader("{}\n"), lostClient{cancel}, iotest.ErrReader(errors.New("reset")))
	r := httptest.NewRequestWithContext(ctx, "POST", "/v1/batches", body)
	r.Header.Set("Content-Type", api.NDJSON)
	server.NewHandler(b, server.Options{}).ServeHTTP(httptest.NewRecorder(), r)
	for len(b.Runs(1)) == 0 { // until the journal has the run
		time.Sleep(time.Millisecond)
	}
	if s := b.Runs(1)[0]; !s.Interrupted {
		t.Errorf("the run is %+v, want that it was interrupted", s)
	}
}
