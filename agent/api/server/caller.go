package server

import (
	"cmp"
	"net/http"
	"net/url"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
)

// withCaller returns a request whose caller is the result of find.
func withCaller(r *http.Request, find func() jobs.Caller) *http.Request {
	return r.WithContext(jobs.WithCaller(r.Context(), find))
}

// withLocalCaller adds the caller to the request of a client on this host.
func (h *handler) withLocalCaller(r *http.Request) *http.Request {
	if h.o.OwnerName == nil {
		return r
	}
	return withCaller(r, func() jobs.Caller {
		return jobs.Caller{Owner: h.o.OwnerName(schema.UserOf(r.Context())), FirstHost: h.o.FirstHost()}
	})
}

// withForwardedCaller adds the caller to a request that the node with a name has forwarded.
func withForwardedCaller(r *http.Request, node string) *http.Request {
	return withCaller(r, func() jobs.Caller {
		if owner := nameInHeader(r, jobs.CallerHeader); owner != "" {
			return jobs.Caller{Owner: owner, FirstHost: nameInHeader(r, jobs.FirstHostHeader)}
		}

		// Older agents send at most the user.
		user := nameInHeader(r, jobs.UserHeader)
		return jobs.Caller{Owner: tasks.OwnerName(cmp.Or(user, "unknown"), cmp.Or(node, "unknown"))}
	})
}

// nameInHeader returns "" for a missing or invalid header.
func nameInHeader(r *http.Request, header string) string {
	name, _ := url.QueryUnescape(r.Header.Get(header))
	return tasks.Line(name)
}
