package server

import (
	"cmp"
	"net/http"
	"net/url"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
)

// withCaller returns a request whose caller is the result of name.
func withCaller(r *http.Request, name func() string) *http.Request {
	return r.WithContext(jobs.WithCaller(r.Context(), name))
}

// withLocalCaller adds the caller to the request of a client on this host.
func (h *handler) withLocalCaller(r *http.Request) *http.Request {
	if h.o.OwnerName == nil {
		return r
	}
	return withCaller(r, func() string { return h.o.OwnerName(schema.UserOf(r.Context())) })
}

// withForwardedCaller adds the caller to a request that the node with a name has forwarded.
func withForwardedCaller(r *http.Request, node string) *http.Request {
	return withCaller(r, func() string {
		if caller, _ := url.QueryUnescape(r.Header.Get(jobs.CallerHeader)); tasks.Line(caller) != "" {
			return tasks.Line(caller)
		}

		// Older agents send at most the user.
		user, _ := url.QueryUnescape(r.Header.Get(jobs.UserHeader))
		return tasks.OwnerName(cmp.Or(user, "unknown"), cmp.Or(node, "unknown"))
	})
}
