package server

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
)

// Options configure a handler. The zero Options are for a unix socket, which the file
// system protects.
type Options struct {
	// Token is the bearer token that every request needs, except /healthz, /readyz and, with Page,
	// the page's files and the routes that take a code. Default: no token is needed.
	Token string
	// Hosts are the allowed values of the Host header, such as "127.0.0.1:8080". Pages
	// from these hosts may use the API. Default: any value is allowed, and no page may use
	// the API.
	Hosts []string
	// BehindLogin replaces Hosts for a server that authenticates clients itself, which it must do.
	// Any Host is then accepted, and pages from that same host may use the API.
	BehindLogin bool
	// Temporary is set if the store from Backend.Layers won't be reopened after this agent stops.
	Temporary bool
	// ResolveImage fetches an image that a task names by a reference. Default: such a task is refused.
	ResolveImage api.ImageResolver
	// Metrics serves /metrics. Default: no metrics.
	Metrics http.Handler
	// Page serves the files of the web page, which need no token. Default: no page.
	Page http.Handler
	// Codes stores the single-use codes that the web page exchanges for the token. Default: a new,
	// empty set.
	Codes *Codes
}

// handler serves the API. Its fields are constant.
type handler struct {
	b Backend // nil in a gate
	// isLocal is set for the API of this host's clients. It is false for requests of other nodes,
	// which are never relayed again, and in a gate.
	isLocal  bool
	o        Options
	jobs     *jobs.Service
	served   func() http.Handler // the routes, built on first use because an idle agent may never need them
	watchers chan struct{}       // a semaphore that limits the clients of /v1/events
}

// maxWatchers limits the clients of /v1/events. More are rejected.
const maxWatchers = 64

// Func is an HTTP handler that can return an error. It must not have written anything if it does.
type Func func(w http.ResponseWriter, r *http.Request) error

// ServeHTTP calls f, and sends any error to the client as an ErrorBody.
func (f Func) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if err := f(w, r); err != nil {
		writeError(w, err)
	}
}

// route is the handler for one combination of HTTP method and path.
type route struct {
	method, pattern string
	call            Func
	params          []string // allowed query parameters
}

// routes returns all routes. GET and HEAD change nothing. openapi.json describes each route.
func (h *handler) routes() []route {
	return slices.Concat(h.owned(), h.jobRoutes(), h.pageRoutes(), []route{
		{"GET", "/v1/info", h.info, nil},
		{"GET", "/v1/members", h.members, nil},
		{"GET", "/v1/members/{id}/reservations", h.reservations, nil},
		{"GET", "/v1/keepers", h.keepers, nil},
		{"PUT", "/v1/keepers", withBody(h, h.keep), nil},
		{"GET", "/v1/events", h.events, []string{"after", "event"}},
		{"POST", "/v1/events", h.sendEvent, nil},
		{"GET", "/v1/here", h.here, nil},
		{"GET", "/v1/runs/{id}/usage", h.withID(h.usage), nil},
		{"GET", "/v1/pool/jobs", h.poolJobs, nil},
		{"PUT", "/v1/available", withBody(h, h.setAvailable), nil},
		{"PUT", "/v1/data", h.setData, nil},
		{"PATCH", "/v1/data", h.changeData, nil},
		{"POST", "/v1/drain", h.drain, nil},
		{"POST", "/v1/hosts", h.changeHosts, nil},
		{"POST", "/v1/join", withBody(h, h.join), nil},
		{"POST", "/v1/invitations", withBody(h, h.invite), nil},
		{"GET", "/v1/invitations", h.invitations, nil},
		{"DELETE", "/v1/invitations/{id}", h.withdrawInvitation, nil},
		{"POST", "/v1/leave", h.leave, nil},
		{"POST", "/v1/bench", h.bench, nil},
		{"PUT", "/v1/blobs", h.putBlob, nil},
		{"PUT", "/v1/manifests", h.putManifest, nil},
		{"PUT", "/v1/trees", h.putTree, nil},
		{"PUT", "/v1/layers", h.putLayer, nil},
		{"POST", "/v1/layers/{hash}", h.renewLayer, nil},
		{"POST", "/v1/packs/{hash}", h.keepPack, nil},
		{"POST", "/v1/platforms", withBody(h, h.platforms), nil},
		{"POST", "/v1/tasks/{id}/exec", h.withID(h.exec), nil},
		{"POST", "/v1/tasks/{id}/forward", h.withID(h.forward), nil},
		{"PUT", "/v1/streams/{name}", h.putStream, nil},
		{"GET", "/v1/streams/{name}/progress", h.streamProgress, []string{"follow"}},
		{"GET", "/v1/blobs/{hash}", h.getBlob, nil},
		{"HEAD", "/v1/blobs/{hash}", h.getBlob, nil},
		{"POST", "/v1/blobs/{hash}", h.putBlobAgain, nil},
		{"DELETE", "/v1/blobs/{hash}", h.dropBlob, nil},
		{"POST", "/v1/force-leave", withBody(h, h.forceLeave), nil},
		{"POST", "/v1/remove", withBody(h, h.remove), nil},
		{"GET", "/v1/cache", h.cache, []string{"on", "all"}},
		{"DELETE", "/v1/cache", h.cache, []string{"on", "all"}},
		{"GET", "/v1/backup", h.backup, nil},
		{"GET", "/v1/doctor", h.doctor, nil},
		{"POST", "/v1/runs/{id}/list", h.withID(h.setList), nil},
		{"GET", "/v1/openapi.json", h.openAPI, nil},
		{"GET", "/metrics", h.metrics, nil},
		{"GET", healthz, h.healthz, nil},
		{"HEAD", healthz, h.healthz, nil},
		{"GET", readyz, h.readyz, nil},
		{"HEAD", readyz, h.readyz, nil},
	})
}

// jobRoutes returns the routes that submit and list jobs. The keepers' member "pool" serves them
// too.
func (h *handler) jobRoutes() []route {
	return []route{
		{"GET", "/v1/tasks", h.list, []string{"state", "function", "key", "limit", "after", "newest", "before", api.JobParameter, api.OwnerParameter, api.OwnerHostsParameter, api.OwnerNodeParameter}},
		{"POST", "/v1/tasks/{id}/retry", h.withID(h.retry), []string{"dry_run", api.JobParameter}},
		{"GET", "/v1/tasks/{id}/retry", h.withID(h.previewRetry), []string{"inputs"}},
		{"POST", "/v1/tasks", h.submit, []string{"follow", "dry_run"}},
		{"POST", "/v1/batches", h.batch, nil},
		{"POST", "/v1/reusable", h.reusable, nil},
		{"GET", "/v1/runs", h.runs, []string{"state", "function", "key", "limit", api.JobParameter, api.OwnerParameter, api.OwnerHostsParameter, api.OwnerNodeParameter}},
		{"GET", "/v1/ids/{id}", h.withID(h.findID), nil},
		{"GET", "/v1/names", h.named, []string{"name", api.OwnerParameter, api.OwnerHostsParameter, api.OwnerNodeParameter}},
		{"POST", "/v1/limits/change", withBody(h, h.changeLimit), []string{api.OwnerParameter, api.OwnerHostsParameter, api.OwnerNodeParameter}},
		{"GET", "/v1/storage", h.storage, nil},
	}
}

// owned returns the routes that only the owner of a task or run can answer. That is the agent to
// which it was submitted, or the keepers. Backend.Elsewhere relays the requests if necessary.
func (h *handler) owned() []route {
	owner := func(f func(w http.ResponseWriter, r *http.Request, id tasks.ID) error) Func {
		return h.withID(func(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
			if h.isLocal {
				if answered, err := h.b.Elsewhere(w, r, id); answered || err != nil {
					return err
				}
			}
			return f(w, r, id)
		})
	}

	return []route{
		{"GET", "/v1/tasks/{id}", owner(h.task), []string{api.JobParameter}},
		{"GET", "/v1/tasks/{id}/output", owner(h.output), []string{"stream", "follow", api.AttemptParameter, api.JobParameter}},
		{"POST", "/v1/tasks/{id}/cancel", owner(h.cancel), []string{api.JobParameter}},
		{"POST", "/v1/tasks/{id}/change", owner(h.change), nil},
		{"POST", "/v1/tasks/{id}/forget", owner(h.forget), nil},
		{"POST", "/v1/tasks/{id}/remake", owner(h.remake), nil},
		{"POST", "/v1/tasks/{id}/temp", owner(h.tempTree), nil},
		{"POST", "/v1/tasks/{id}/selection", owner(h.selection), nil},
		{"POST", "/v1/tasks/{id}/receipt", owner(h.receipt), []string{api.JobParameter}},
		{"GET", "/v1/tasks/{id}/files/{hash}", h.keptResultOr(owner(h.file)), nil},
		{"GET", "/v1/tasks/{id}/outputs", owner(h.archive), []string{api.JobParameter}},
		{"DELETE", "/v1/tasks/{id}/outputs", owner(h.dropFiles), []string{api.JobParameter, api.FetchedParameter}},
		{"GET", "/v1/runs/{id}", owner(h.run), []string{api.JobParameter}},
		{"GET", "/v1/runs/{id}/checkpoints", owner(h.checkpoints), nil},
		{"GET", "/v1/runs/{id}/setups", owner(h.setupLogs), nil},
		{"GET", "/v1/runs/{id}/report", owner(h.report), nil},
		{"GET", "/v1/runs/{id}/events", owner(h.runEvents), []string{"follow", "output", api.AttemptParameter, api.JobParameter}},
	}
}

// Paths that need no token. They reveal only that an agent runs.
const (
	healthz = "/healthz"
	readyz  = "/readyz"
)

// NewHandler returns the handler of the local API.
func NewHandler(b Backend, o Options) http.Handler {
	h := newHandler(b, o, (*handler).routes, nil)
	h.isLocal = true

	// The service needs no Locate, because Elsewhere relays the requests about jobs of other nodes.
	h.jobs = jobs.New(b, jobs.Config{
		Owners:       func() *jobs.Owners { return b.Owners().locator() },
		Layers:       func() *blob.Store { return b.Layers() },
		Temporary:    o.Temporary,
		ResolveImage: o.ResolveImage,
	})
	return h
}

// NewTaskHandler returns a handler for other agents' requests about this agent's tasks and runs.
func NewTaskHandler(b Backend) http.Handler {
	h := newHandler(b, Options{}, (*handler).owned, nil)
	h.jobs = jobs.New(b, jobs.Config{})
	return h
}

// newHandler returns a handler for the given routes. rest serves all other paths, and may be nil.
// If the routes concern jobs, the caller must set the field jobs.
func newHandler(b Backend, o Options, routes func(*handler) []route, rest http.Handler) *handler {
	h := &handler{b: b, o: o, watchers: make(chan struct{}, maxWatchers)}
	if h.o.Codes == nil {
		h.o.Codes = &Codes{}
	}

	h.served = sync.OnceValue(func() http.Handler { return newMux(routes(h), rest) })
	return h
}

// newMux returns a handler that dispatches to routes. rest serves all other paths. If it is nil,
// they get a 404 error.
func newMux(routes []route, rest http.Handler) http.Handler {
	if rest == nil {
		rest = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { writeError(w, notFound(r)) })
	}

	paths := map[string]map[string]route{} // by pattern, then by method
	for _, rt := range routes {
		if paths[rt.pattern] == nil {
			paths[rt.pattern] = map[string]route{}
		}
		paths[rt.pattern][rt.method] = rt
	}

	mux := http.NewServeMux()
	for pattern, methods := range paths {
		mux.Handle(pattern, Func(func(w http.ResponseWriter, r *http.Request) error {
			rt, ok := methods[r.Method]
			if !ok {
				return badMethod(w, r, methods)
			}
			if err := checkQuery(r, rt.params); err != nil {
				return err
			}
			return rt.call(w, r)
		}))
	}
	mux.Handle("/", rest)

	// As a second check after the guard, reject cross-origin browser requests that would change
	// something.
	p := http.NewCrossOriginProtection()
	p.SetDenyHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { writeError(w, crossSite("from another site")) }))
	return p.Handler(mux)
}

func badMethod(w http.ResponseWriter, r *http.Request, methods map[string]route) error {
	allowed := slices.Sorted(maps.Keys(methods))
	w.Header().Set("Allow", strings.Join(allowed, ", "))
	return &api.Error{
		Code:         api.CodeBadMethod,
		Message:      fmt.Sprintf("the method is %.80q, expected %s", r.Method, strings.Join(allowed, " or ")),
		Status:       http.StatusMethodNotAllowed,
		UnknownRoute: true,
	}
}

func notFound(r *http.Request) error {
	return &api.Error{
		Code:         api.CodeNotFound,
		Message:      "there is nothing at " + strconv.Quote(r.URL.Path) + "; hint: list the routes with GET /v1/openapi.json",
		Status:       http.StatusNotFound,
		UnknownRoute: true,
	}
}

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	hd := w.Header()
	hd.Set("X-Content-Type-Options", "nosniff")
	hd.Set("Cache-Control", "no-store")
	hd.Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'")
	hd.Set("Referrer-Policy", "no-referrer")

	proven, err := h.guard(r)
	if !proven {
		// A client without the token must not keep a connection busy, neither with an
		// endless body nor with many requests.
		hd.Set("Connection", "close")
		http.NewResponseController(w).SetReadDeadline(time.Now().Add(api.HeaderTimeout)) // best effort
	}
	if err != nil {
		h.countRefusal()
		writeError(w, err)
		return
	}

	if p := r.URL.Path; p == "" || path.Clean(p) != p {
		writeError(w, notFound(r)) // the mux would redirect
		return
	}
	h.served().ServeHTTP(w, h.withLocalCaller(r))
}

// countRefusal records that a request has failed the guard, or sent an invalid code.
func (h *handler) countRefusal() {
	if h.isLocal {
		h.b.CountRefusal()
	}
}

// checkQuery rejects query parameters that aren't in names, are repeated, or are invalid booleans.
// Handlers can then read them with Request.URL.Query.
func checkQuery(r *http.Request, names []string) error {
	q, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return api.BadRequest("invalid query string: %v", err)
	}

	for name, values := range q {
		if !slices.Contains(names, name) {
			if len(names) == 0 {
				return api.RejectParameter(name, "note: this route has no parameters")
			}
			return api.RejectParameter(name, "hint: use "+strings.Join(names, ", "))
		}
		if len(values) > 1 {
			return api.BadRequest("the parameter %s is given %d times, expected once", name, len(values))
		}
		if slices.Contains(switches, name) && !slices.Contains([]string{"", "0", "1", "false", "true"}, values[0]) {
			return api.BadRequest("invalid %s %.80q: expected 1 or 0", name, values[0])
		}
	}
	return nil
}

// switches lists the boolean query parameters. checkQuery accepts only 1, 0, true, false or an
// empty value for them.
var switches = []string{"follow", "output", "dry_run", "newest", "inputs", "all", api.JobParameter}

// isOn returns the value of a boolean query parameter, or def if it is missing.
func isOn(q url.Values, name string, def bool) bool {
	if v := q.Get(name); v != "" {
		return v == "1" || v == "true"
	}
	return def
}

// metrics serves the metrics of the node.
func (h *handler) metrics(w http.ResponseWriter, r *http.Request) error {
	if h.o.Metrics == nil {
		return notFound(r)
	}
	h.o.Metrics.ServeHTTP(w, r)
	return nil
}

func (h *handler) readyz(w http.ResponseWriter, r *http.Request) error {
	if !h.b.Ready() {
		return errNotUp
	}
	return h.healthz(w, r)
}

var errNotUp = &api.Error{Code: api.CodeStarting, Message: "the agent is starting or shutting down", Status: http.StatusServiceUnavailable}

func (h *handler) healthz(w http.ResponseWriter, _ *http.Request) error {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = w.Write([]byte("ok\n")) // an error means that the client is gone
	return nil
}

// withBody returns a Func that decodes a small JSON body, passes it to f, and sends f's result as
// the response.
func withBody[T any](h *handler, f func(r *http.Request, req T) (any, error)) Func {
	return func(w http.ResponseWriter, r *http.Request) error {
		var req T
		if err := h.decode(w, r, maxSmallBody, &req); err != nil {
			return err
		}

		v, err := f(r, req)
		return answer(w, v, err)
	}
}

// noBody returns an error if the request has a body.
func noBody(r *http.Request) error {
	var b [1]byte
	if n, _ := r.Body.Read(b[:]); n > 0 {
		return api.BadRequest("there is a body; want none")
	}
	return nil
}
