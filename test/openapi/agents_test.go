//go:build integration && unix

package openapi

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// tour sends requests to the first agent of a pool, and validates each with its answer.
type tour struct {
	validator
	t         *testing.T
	pool      *agenttest.Cluster
	handler   http.Handler
	succeeded map[*openapi3.Operation]bool
}

// newTour starts a secured pool of three agents. It needs a synctest bubble.
func newTour(t *testing.T) *tour {
	dir := t.TempDir()
	chain := secret.Chain{{Secret: secret.New()}}
	withSecret := func(_ int, cfg *agent.Config) {
		cfg.SecretFile = filepath.Join(dir, cfg.Name, "secret")
		cfg.KeepSettings = true // allows invitations
		if err := chain.Save(cfg.SecretFile); err != nil {
			t.Fatal(err)
		}
	}

	nap := tasks.NewFunc("nap", func(ctx context.Context, seconds int) (int, error) {
		select {
		case <-time.After(time.Duration(seconds) * time.Second):
			return seconds, nil
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	})
	withNap := func(_ int, a *agent.Agent) { a.Handle(nap) }

	pool := agenttest.New(t, 3, withSecret, withNap, agenttest.KeepState(t))
	pool.WaitMembers(t)
	return &tour{validator: newValidator(t), t: t, pool: pool, handler: pool.Agent(1).Page("/"), succeeded: map[*openapi3.Operation]bool{}}
}

// agentOwner stands for a connection of the agent's own user.
type agentOwner struct{}

func (agentOwner) User() string    { return "" }
func (agentOwner) OwnsAgent() bool { return true }

// send sends a request such as "GET /v1/info", and validates the answer. requestErr is the verdict on the request.
// header has names and values in turn.
func (r *tour) send(request, body string, header ...string) (answer *httptest.ResponseRecorder, requestErr error) {
	r.t.Helper()

	ctx, cancel := context.WithTimeout(r.t.Context(), time.Minute) // ends the stream of events
	defer cancel()

	method, path, _ := strings.Cut(request, " ")
	req := httptest.NewRequestWithContext(api.WithUser(ctx, agentOwner{}), method, base+path, strings.NewReader(body))
	req.RequestURI = path
	in, err := r.input(req)
	if err != nil {
		r.t.Fatalf("%s: %v", request, err)
	}

	if described := in.Route.Operation.RequestBody; described != nil {
		types := slices.Collect(maps.Keys(described.Value.Content))
		req.Header.Set("Content-Type", slices.Max(types)) // for a batch, that of lines
	}
	for pair := range slices.Chunk(header, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	requestErr = validateRequest(in, body)

	answer = httptest.NewRecorder()
	r.handler.ServeHTTP(answer, req)
	if err := r.validateAnswer(in, answer); err != nil {
		r.t.Errorf("%s: the answer %d does not match %s: %v", request, answer.Code, file, err)
	}

	if answer.Code == http.StatusOK {
		r.succeeded[in.Route.Operation] = true
	}
	return answer, requestErr
}

// ok sends a request that the document allows and that succeeds, and returns the body of the answer.
func (r *tour) ok(request, body string, header ...string) []byte {
	r.t.Helper()

	answer, err := r.send(request, body, header...)
	if err != nil {
		r.t.Errorf("%s: the request does not match %s: %v", request, file, err)
	}
	if answer.Code >= 300 {
		r.t.Fatalf("%s = %d %s; want a success", request, answer.Code, answer.Body)
	}
	return answer.Body.Bytes()
}

// ask is ok for an answer in JSON.
func ask[T any](r *tour, request, body string) (answer T) {
	r.t.Helper()

	if err := json.Unmarshal(r.ok(request, body), &answer); err != nil {
		r.t.Fatalf("%s: %v", request, err)
	}
	return answer
}

// await repeats a request until its answer contains a text.
func (r *tour) await(request, text string) {
	r.t.Helper()

	var answer string
	for range 60 {
		answer = string(r.ok(request, ""))
		if strings.Contains(answer, text) {
			return
		}
		time.Sleep(5 * time.Second)
	}
	r.t.Fatalf("%s = %s; want %s in it", request, answer, text)
}

// submit submits a detached job, and returns its id.
func (r *tour) submit(body string) string {
	r.t.Helper()
	return ask[api.Submitted](r, "POST /v1/tasks", body).Run.String()
}

// napFor returns a task that takes some seconds.
func napFor(seconds int) string {
	return fmt.Sprintf(`{"kind":"function","name":"nap","args":[%d]}`, seconds)
}

func TestRequestsAndAnswersOfEachRouteMatchDocument(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newTour(t)
		r.node()
		r.jobs()
		r.batches()
		r.files()
		r.sessions()
		r.events()
		r.page()
		r.members()

		for path, item := range r.doc.Paths.Map() {
			for method, operation := range item.Operations() {
				if !r.succeeded[operation] {
					t.Errorf("no request for %s %s has succeeded; add one to this test", method, path)
				}
			}
		}
	})
}

func (r *tour) node() {
	for _, path := range []string{"/v1/info", "/v1/openapi.json", "/v1/tasks", "/v1/runs", "/v1/here", "/v1/invitations", "/v1/keepers", "/metrics", "/healthz", "/readyz"} {
		r.ok("GET "+path, "")
	}
	r.ok("HEAD /healthz", "")
	r.ok("HEAD /readyz", "")
	r.ok("GET /v1/doctor", "", api.AddrsHeader, "10.0.0.2:44201,10.0.0.9:44201")

	r.ok("PUT /v1/data", `{"gpu":"a100"}`)
	r.ok("PUT /v1/available", `{"available":false,"now":true,"for_seconds":60}`)
	r.ok("GET /v1/info", "")
	r.ok("PUT /v1/available", `{"available":true}`)
	r.ok("POST /v1/bench", `{"only":["fanout"],"n":1}`)
}

func (r *tour) jobs() {
	r.ok("POST /v1/tasks?dry_run=true", `{"task":`+napFor(1)+`,"target":{"where":"false"}}`)
	r.ok("POST /v1/tasks?follow=true", `{"task":`+napFor(1)+`,"target":{"all":true,"except":["n3"]}}`, api.NoticesHeader, "1")
	r.ok("POST /v1/tasks?follow=true", `{"task":{"kind":"js","source":"function(){throw 1}"},"options":{"retry":1}}`)
	r.ok("POST /v1/tasks?follow=true", `{"task":{"type":"function","func":"function(a){console.log(a);return a}","args":[1]}}`)

	run := r.submit(`{"task":` + napFor(3600) + `,"target":{"on":["n1"]},"options":{"name":"long","key":"k","timeout_seconds":7200,"need":{"memory":1048576}}}`)
	r.await("GET /v1/here", "long")
	r.ok("GET /v1/runs/"+run+"/usage", "")
	r.ok("GET /v1/pool/jobs", "")
	r.ok("GET /v1/members/"+r.pool.Agent(1).Self().ID+"/reservations", "")
	r.ok("POST /v1/tasks/"+run+"/change", `{"hold":true,"priority":5,"at_once":2}`)
	r.ok("GET /v1/runs/"+run+"/events?follow=false", "")
	r.ok("POST /v1/tasks/"+run+"/cancel", `{"reason":"kill"}`)
	r.ok("GET /v1/runs/"+run+"/events", "")

	r.ok("POST /v1/tasks/"+run+"/remake", `{"blobs":[]}`)
	r.ok("POST /v1/tasks/"+run+"/temp", `{"blobs":[]}`)
	r.ok("POST /v1/tasks/"+run+"/receipt", `{"other_user":true}`)
	r.ok("GET /v1/tasks/"+run+"/retry", "")
	r.ok("POST /v1/tasks/"+run+"/retry?dry_run=true", "")
	r.ok("POST /v1/tasks/"+run+"/retry", `{"on":["n2"],"options":{"timeout_seconds":1}}`)
	r.ok("GET /v1/runs/"+run+"/events?job=true", "")
	r.ok("GET /v1/runs/"+run+"?job=true", "")
	r.ok("GET /v1/tasks/"+run, "")
	r.ok("GET /v1/ids/"+run[len(run)-8:], "")
	r.ok("POST /v1/tasks/"+run+"/forget", `{"force":true}`)
	r.ok("GET /v1/names?name=long", "")
	r.ok("GET /v1/storage", "")

	for _, limit := range []string{"api=2", "api=3"} {
		r.submit(`{"task":` + napFor(1) + `,"options":{"every":"24h","limits":["` + limit + `"]}}`)
	}
	r.ok("POST /v1/limits/change", `{"limit":"api=1"}`)

	schedule := r.submit(`{"task":` + napFor(1) + `,"options":{"every":"24h","zone":"+05:30"}}`)
	r.ok("GET /v1/runs/"+schedule, "")
	r.ok("GET /v1/runs?job=true", "")
	r.ok("GET /v1/tasks?state=done,failed&newest=true&limit=5", "")
	r.ok("POST /v1/tasks/"+schedule+"/cancel", "")
}

func (r *tour) batches() {
	lines := napFor(20) + "\n" + `{"index":7,"kind":"function","name":"absent","input_text":"7"}` + "\n"
	r.ok("POST /v1/batches", `{"limit":1,"kept":true}`+"\n"+lines+`{"kind":"command"}`, api.CommandHeader, "nap%20{}")
	r.ok("POST /v1/reusable", `{"detached":true,"promise":true,"tasks":[{"kind":"command","argv":["true"]}]}`)
	r.ok("POST /v1/batches", `{"detached":true,"tasks":[`+napFor(1)+`]}`, "Content-Type", "application/json")

	run := ask[api.Submitted](r, "POST /v1/batches", `{"detached":true,"options":{"wait_workers_seconds":1}}`+"\n"+lines).Run.String()
	r.ok("GET /v1/runs/"+run+"/events?output=false", "")
	r.ok("GET /v1/tasks/"+run+"/retry?inputs=true", "")

	var first api.StreamEvent
	events := r.ok("POST /v1/batches", "{}\n"+`{"kind":"command","argv":["cat"],"draft":{"files":[{"path":"a","name":"a"}]}}`)
	json.NewDecoder(bytes.NewReader(events)).Decode(&first) // ok has checked it
	run = first.Submitted.Run.String()

	list := ask[api.Blob](r, "PUT /v1/blobs", "lines").Blob
	r.ok("POST /v1/runs/"+run+"/list", `{"count":1,"blob":"`+list+`","common":{"kind":"command"}}`)
	r.ok("GET /v1/tasks/"+run+"/retry", "")
}

func (r *tour) files() {
	hash := ask[api.Blob](r, "PUT /v1/blobs", strings.Repeat("x", 2*tasks.MaxInlineBytes)).Blob
	r.ok("PUT /v1/manifests", string(filetree.NewManifestWriter().Encode()))
	r.ok("HEAD /v1/blobs/"+hash, "")
	r.ok("POST /v1/blobs/"+hash, "")
	r.ok("GET /v1/blobs/"+hash, "")
	r.ok("GET /v1/blobs/"+hash, "", "Range", "bytes=10-19")

	run := r.submit(`{"task":{"kind":"command","shell":"cp large large.out; cp small small.out; printf '\\377'",
		"inputs":[{"name":"large","blob":"` + hash + `"},{"name":"small","content_base64":"aGk=","mode":384}],"outputs":["*.out"]}}`)
	r.ok("GET /v1/runs/"+run+"/events", "")
	r.ok("GET /v1/tasks/"+run+"/output?stream=stdout", "")

	task := ask[api.RunStatus](r, "GET /v1/tasks/"+run, "").Tasks[0].ID.String()
	r.ok("GET /v1/tasks/"+task, "")
	r.ok("GET /v1/tasks/"+task+"/files/"+hash, "")

	code := ask[api.Code](r, "POST /v1/codes", fmt.Sprintf(`{"task":%q,"blob":%q}`, task, hash)).Code
	r.ok("GET /v1/downloads/"+code+"/large.out", "")
	r.ok("GET /v1/tasks/"+task+"/outputs", "")
	r.ok("PUT /v1/trees", strings.Repeat("\x00", 1024)) // an empty archive
	r.ok("DELETE /v1/tasks/"+task+"/outputs", "")
	r.ok("DELETE /v1/blobs/"+hash, "")

	saving := r.submit(`{"task":{"kind":"command","shell":"echo 1 >state; exit 1","checkpoint":["state"],"checkpoint_every_seconds":60}}`)
	r.ok("GET /v1/runs/"+saving+"/events", "")
	saved := ask[[]api.TaskStatus](r, "GET /v1/runs/"+saving+"/checkpoints", "")[0]
	r.ok("GET /v1/tasks/"+saved.ID.String()+"/files/"+saved.Checkpoint.Blob, "")
	r.ok("POST /v1/tasks/"+saved.ID.String()+"/selection", `{"blob":"`+saved.Checkpoint.Blob+`","patterns":["x"]}`)

	prepared := r.submit(`{"task":{"kind":"command","argv":["true"],"setup":"echo ready"}}`)
	r.ok("GET /v1/runs/"+prepared+"/events", "")
	r.ok("GET /v1/runs/"+prepared+"/setups", "")
	r.ok("GET /v1/runs/"+prepared+"/report", "")

	r.ok("PUT /v1/streams/"+strings.Repeat("a", 64), "input")
	r.ok("GET /v1/streams/"+strings.Repeat("a", 64)+"/progress", "")

	layer := ask[api.Blob](r, "PUT /v1/layers", "layer").Blob
	r.ok("POST /v1/layers/"+layer, "")
	r.ok("POST /v1/packs/"+layer, "")
	r.ok("POST /v1/platforms", `{"target":{}}`)
	r.ok("POST /v1/tasks?dry_run=true", `{"task":{"kind":"command","argv":["true"],"setup":"make","setup_inputs":[{"name":"Makefile"}],
		"image":{"name":"app:1","variants":[{"platform":"linux/amd64","layers":[{"blob":"`+layer+`"}]}]}}}`)
}

func (r *tour) events() {
	r.ok("POST /v1/events", `{"event":"build.done","data":{"commit":"1f3a9c"}}`)
	r.ok("POST /v1/events", `{"event":"ping","request":true,"timeout_seconds":1,"target":{"on":["n2"]}}`)
	r.ok("GET /v1/events?after=0&event=build.*,workerAvailable,workerTaskComplete", "")
}

func (r *tour) page() {
	r.ok("GET /", "")
	r.ok("GET /page/main.js", "")
	r.ok("POST /v1/token", string(r.ok("POST /v1/codes", "")))
}

// members ends with an agent that has left the pool.
func (r *tour) members() {
	r.ok("POST /v1/join", `{"addrs":["10.0.0.2:44201"]}`)

	invitation := ask[api.Invitation](r, "POST /v1/invitations", `{"seconds":600,"uses":1}`)
	r.ok("GET /v1/invitations", "")
	r.ok("DELETE /v1/invitations/"+invitation.ID, "")

	r.ok("GET /v1/backup", "")
	r.ok("PATCH /v1/data", `{"set":{"rack":4},"unset":["zone"]}`)
	r.ok("POST /v1/hosts", `{"on":["n[2-3]"],"change":{"available":{"available":true}}}`)
	r.ok("GET /v1/cache?all=true", "")
	r.ok("DELETE /v1/cache?on=n2,n3", "")

	r.ok("POST /v1/remove", `{"hosts":["n3"],"dry_run":true}`)
	r.pool.Kill(3)
	r.await("GET /v1/members", `"status":"failed"`)
	r.ok("POST /v1/force-leave", `{"member":"n3"}`)

	r.ok("PUT /v1/keepers", `{"hosts":["n2"]}`)
	r.await("GET /v1/keepers", `"running":true`)

	r.ok("POST /v1/drain", "")
	r.ok("POST /v1/leave", "")
}

func TestErrorsMatchDocument(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newTour(t)
		for _, c := range []struct {
			request, body string
			code          string
			malformed     bool // the document rejects the request too
		}{
			{"POST /v1/tasks", `{"task":{"kind":"command","cmd":"true"}}`, api.CodeBadRequest, true},
			{"POST /v1/tasks", `{"task":{"kind":"command","argv":"true"}}`, api.CodeBadRequest, true},
			{"POST /v1/tasks", `{"task":{"kind":"shell"}}`, api.CodeBadTask, true},
			{"GET /v1/runs?limit=0", "", api.CodeBadRequest, true},
			{"POST /v1/tasks", `{"task":` + napFor(1) + `,"target":{"where":"("}}`, api.CodeBadTarget, false},
			{"POST /v1/tasks", `{"task":` + napFor(1) + `,"options":{"at":"soon"}}`, api.CodeBadOptions, false},
			{"POST /v1/tasks", `{"task":` + napFor(1) + `,"target":{"on":["n9"]}}`, api.CodeNoMatch, false},
			{"GET /v1/tasks/1", "", api.CodeBadID, false},
			{"GET /v1/tasks/aaaa", "", api.CodeUnknownTask, false},
			{"GET /v1/tasks/" + tasks.ID{1}.String(), "", api.CodeOwnerAway, false},
			{"GET /v1/blobs/" + strings.Repeat("0", 64), "", api.CodeUnknownBlob, false},
			{"POST /v1/events", `{"event":"a b"}`, api.CodeBadEvent, false},
			{"POST /v1/events", `{"event":"a","target":{"where":"false"}}`, api.CodeNoMember, false},
			{"POST /v1/force-leave", `{"member":"n2"}`, api.CodeMemberAlive, false},
			{"DELETE /v1/invitations/abcd", "", api.CodeUnknownInvitation, false},
			{"PUT /v1/keepers", `{"hosts":["n9"]}`, api.CodeCannotKeep, false},
			{"POST /v1/token", `{"code":"abcd"}`, api.CodeUnauthorized, false},
		} {
			answer, err := r.send(c.request, c.body)
			if !strings.Contains(answer.Body.String(), `"code":"`+c.code+`"`) {
				t.Errorf("%s %s = %s; want the code %s", c.request, c.body, answer.Body, c.code)
			}
			if (err != nil) != c.malformed {
				t.Errorf("%s %s: the verdict of the document is %v; want an error: %t", c.request, c.body, err, c.malformed)
			}
		}
	})
}
