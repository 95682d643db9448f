package server

import (
	"cmp"
	"net/http"
	"net/url"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// withCaller returns a copy of r whose context uses find to identify the caller.
func withCaller(r *http.Request, find func() jobs.Caller) *http.Request {
	return r.WithContext(jobs.WithCaller(r.Context(), find))
}

// withLocalCaller records in r's context which user of this host sent the request.
func (h *handler) withLocalCaller(r *http.Request) *http.Request {
	if !h.isLocal {
		return r
	}
	return withCaller(r, func() jobs.Caller {
		return jobs.Caller{Owner: h.b.OwnerName(api.UserOf(r.Context())), FirstHost: h.b.FirstHost()}
	})
}

// withForwardedCaller records in r's context who sent a request that another node has forwarded.
// node is that node's name.
func withForwardedCaller(r *http.Request, node string) *http.Request {
	return withCaller(r, func() jobs.Caller {
		if owner := nameInHeader(r, jobs.CallerHeader); owner != "" {
			return jobs.Caller{Owner: owner, FirstHost: nameInHeader(r, jobs.FirstHostHeader)}
		}

		// The request names no owner, so derive one from its sender.
		user := nameInHeader(r, jobs.UserHeader)
		return jobs.Caller{Owner: tasks.OwnerName(cmp.Or(user, "unknown"), cmp.Or(node, "unknown"))}
	})
}

// nameInHeader returns the unescaped value of a header, or "" if it is missing or invalid.
func nameInHeader(r *http.Request, header string) string {
	name, _ := url.QueryUnescape(r.Header.Get(header))
	return phrase.Line(name)
}
