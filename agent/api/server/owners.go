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

	// AskerHeader has the id of the node that forwards a request.
	AskerHeader = jobs.AskerHeader
)

// forwardedHeaders are the headers of the owner's answer that the client gets.
var forwardedHeaders = []string{"Content-Type", "Content-Range", jobs.CutHeader, "Retry-After"}

// Owners relays requests about tasks of other nodes to these, and answers such requests of others.
type Owners jobs.Owners

// locator returns o as the job service uses it. o may be nil.
func (o *Owners) locator() *jobs.Owners { return (*jobs.Owners)(o) }

// Elsewhere is the value for Options.Elsewhere.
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

// relay sends a request on, and copies the answer as it arrives. It decodes neither, so that no field of a newer client or
// owner is lost.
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

// serve returns a handler of the API for requests of other nodes.
func (o *Owners) serve(routes http.Handler) http.Handler {
	h := http.StripPrefix(jobs.OwnedPrefix, routes)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet && r.ContentLength != 0 { // an unread body would hide that the client is gone
			http.Error(w, "there is a body; want none", http.StatusBadRequest)
			return
		}

		m, known := o.Sender(r)
		if known {
			// A task waits for its followers, but must not wait for a node that is gone.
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

// PoolHandler serves the submissions and lists of other nodes at the member pool. blobs is the store of b.
func (o *Owners) PoolHandler(b Backend, blobs *blob.Store, ready func() bool) http.Handler {
	served := o.serve(newHandler(b, Options{Ready: ready, ResolveImage: o.ResolveImage}, (*handler).pooled, nil))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		m, known := o.Sender(r)
		senderIsNew := !known && r.URL.Path == PoolPrefix+"ready" // a node that has just joined waits
		if !ready() || senderIsNew {
			writeError(w, errNotUp)
			return
		}

		user, _ := url.QueryUnescape(r.Header.Get(jobs.UserHeader)) // an invalid one is unknown
		ctx, done := o.locator().WithSender(r.Context(), m.ID, user, b, blobs)
		defer done()
		jobs.SetTicket(ctx, r.Header.Get(jobs.TicketHeader))

		http.NewResponseController(w).SetReadDeadline(time.Time{}) // the inputs of a run come as they are read
		served.ServeHTTP(w, r.WithContext(ctx))
	})
}

// pooled returns the routes of the member pool.
func (h *handler) pooled() []route {
	return append(append(h.owned(), h.jobRoutes()...), route{"GET", "/v1/ready", h.readyz, nil})
}
