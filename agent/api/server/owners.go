package server

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/scagent/scagent/agent/internal/content"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
)

const (
	// OwnedTasks and OwnedRuns are the prefixes of the routes of Owners.Handler.
	OwnedTasks = jobs.OwnedPrefix + "/v1/tasks/"
	OwnedRuns  = jobs.OwnedPrefix + "/v1/runs/"
	// PoolPrefix is the prefix of the routes of Owners.PoolHandler.
	PoolPrefix = jobs.OwnedPrefix + "/v1/"

	// AskerHeader carries the ID of the node that forwarded a request.
	AskerHeader = jobs.AskerHeader
)

// forwardedHeaders lists the response headers that relay passes on to the client.
var forwardedHeaders = []string{"Content-Type", "Content-Range", jobs.CutHeader, "Retry-After"}

// Owners relays requests about other nodes' tasks to the nodes that own them, and answers the
// requests that other nodes relay here.
type Owners jobs.Owners

// locator converts o, which may be nil, to the type that the job service uses.
func (o *Owners) locator() *jobs.Owners { return (*jobs.Owners)(o) }

// Elsewhere relays a request to the node that owns id, and reports whether it handled the request.
// It implements Backend.Elsewhere.
func (o *Owners) Elsewhere(w http.ResponseWriter, r *http.Request, id tasks.ID) (answered bool, err error) {
	owner, err := o.locator().Locate(r.Context(), id)
	if owner == nil {
		return err != nil, err
	}
	return true, relay(w, r, owner.Send)
}

// Ask relays a request to the first of the owners that knows the task. If it returns an error, it has written nothing to w.
func (o *Owners) Ask(w http.ResponseWriter, r *http.Request, owners []string, id tasks.ID) (err error) {
	return relay(w, r, func(ctx context.Context, req jobs.Request) (*http.Response, error) {
		return o.locator().Send(ctx, req, owners, id)
	})
}

// relay forwards a request with send, and streams the response back to the client. It decodes
// neither of them, so that fields from a newer client or owner aren't lost.
func relay(w http.ResponseWriter, r *http.Request, send func(context.Context, jobs.Request) (*http.Response, error)) (err error) {
	req := jobs.Request{Method: r.Method, Path: r.URL.EscapedPath(), Query: r.URL.RawQuery, Header: r.Header}
	if r.Method == http.MethodPost {
		if req.Body, err = io.ReadAll(http.MaxBytesReader(w, r.Body, maxTaskBody)); err != nil {
			return err
		}
	}

	res, err := send(r.Context(), req)
	if err != nil {
		return err
	}
	defer res.Body.Close()

	for _, name := range forwardedHeaders {
		if v := res.Header.Get(name); v != "" {
			w.Header().Set(name, v)
		}
	}
	w.WriteHeader(res.StatusCode)
	content.Copy(w, res.Body)
	return nil
}

// Handler serves requests of other nodes about tasks that were submitted here.
func (o *Owners) Handler(b Backend) http.Handler { return o.serve(NewTaskHandler(b)) }

// serve adapts routes to requests that other nodes forward. It strips the path prefix and
// identifies the caller.
func (o *Owners) serve(routes http.Handler) http.Handler {
	h := http.StripPrefix(jobs.OwnedPrefix, routes)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet && r.ContentLength != 0 { // an unread body would hide that the client is gone
			http.Error(w, "there is a body; want none", http.StatusBadRequest)
			return
		}

		m, known := o.Sender(r)
		if known {
			// A task waits for slow readers of its output, so end the request if the reading node
			// leaves the pool.
			rc := http.NewResponseController(w)
			ctx, cancel := o.WhilePresent(r.Context(), m.ID)
			defer cancel()
			stop := context.AfterFunc(ctx, func() { rc.SetWriteDeadline(time.Now()) })
			defer stop()
			r = r.WithContext(ctx)
		}
		h.ServeHTTP(w, withForwardedCaller(r, m.Name))
	})
}

// PoolHandler serves other nodes' requests to submit and list jobs. It runs in the member "pool",
// through which the keepers manage their jobs. blobs must be b's blob store.
func (o *Owners) PoolHandler(b Backend, blobs *blob.Store) http.Handler {
	h := newHandler(b, Options{}, (*handler).pooled, nil)
	h.jobs = jobs.New(b, jobs.Config{ResolveImage: o.ResolveImage})
	served := o.serve(h)

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		m, known := o.Sender(r)
		senderIsNew := !known && r.URL.Path == PoolPrefix+"ready" // make a node that has just joined wait
		if !b.Ready() || senderIsNew {
			writeError(w, errNotUp)
			return
		}

		user, _ := url.QueryUnescape(r.Header.Get(jobs.UserHeader)) // an invalid one is unknown
		ctx, done := o.locator().WithSender(r.Context(), m.ID, user, b, blobs)
		defer done()
		jobs.SetTicket(ctx, r.Header.Get(jobs.TicketHeader))

		http.NewResponseController(w).SetReadDeadline(time.Time{}) // a run's inputs arrive only as fast as they are read
		served.ServeHTTP(w, r.WithContext(ctx))
	})
}

// pooled returns the routes that the keepers' member "pool" serves.
func (h *handler) pooled() []route {
	return append(append(h.owned(), h.jobRoutes()...), route{"GET", "/v1/ready", h.readyz, nil})
}
