//go:build integration && unix

package openapi

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
)

// sessions uses the routes that switch protocols. A recorder cannot do that, so the client sends the requests that succeed.
func (r *tour) sessions() {
	id := ask[api.Submitted](r, "POST /v1/tasks", `{"task":`+napFor(30)+`}`).Run
	path := "/v1/tasks/" + id.String()

	cl := client.ForHandler(http.HandlerFunc(r.serveSession))
	defer cl.Close()

	execution, err := cl.Exec(r.t.Context(), id, api.ExecRequest{Argv: []string{"true"}, Terminal: &tasks.Terminal{Rows: 24, Columns: 80}})
	if err != nil {
		r.t.Fatal(err)
	}
	execution.Close()

	forwarding, err := cl.Forward(r.t.Context(), id, 8888)
	if err != nil {
		r.t.Fatal(err)
	}
	defer forwarding.Close()
	if err := forwarding.Wait(); err != nil {
		r.t.Fatal(err)
	}

	for _, c := range []struct {
		route, body, upgrade string
		status               int
	}{
		{"/exec", `{}`, "websocket", http.StatusBadRequest},
		{"/exec", `{"argv":[""]}`, "scagent-session/1", http.StatusBadRequest},
		{"/forward", `{"port":0}`, "scagent-session/1", http.StatusBadRequest},
		{"/forward", `{"port":80}`, "scagent-session/1", http.StatusConflict},
	} {
		if answer, _ := r.send("POST "+path+c.route, c.body, "Upgrade", c.upgrade); answer.Code != c.status {
			r.t.Errorf("POST %s %s = %d %s, want %d", c.route, c.body, answer.Code, answer.Body, c.status)
		}
	}
}

// serveSession validates a request of the client, and passes it to the agent.
func (r *tour) serveSession(w http.ResponseWriter, req *http.Request) {
	body, _ := io.ReadAll(req.Body) // an incomplete body is invalid
	req.Body = io.NopCloser(bytes.NewReader(body))

	described := httptest.NewRequest(req.Method, base+req.URL.Path, nil)
	described.Header = req.Header
	in, err := r.input(described)
	if err == nil {
		err = validateRequest(in, string(body))
	}
	if err != nil {
		r.t.Errorf("%s: the request does not match %s: %v", req.URL.Path, file, err)
		return
	}

	r.succeeded[in.Route.Operation] = true // sessions fails otherwise
	r.handler.ServeHTTP(w, req)
}
