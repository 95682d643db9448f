package server

import (
	"cmp"
	"context"
	"net/http"
	"net/url"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
)

// The caller of a request is USER@HOST, see tasks.Options.Owner. The agent that receives a request from a client names the
// caller, and passes the name on with the request. Other nodes cannot check it.

// callerHeader has the caller of a forwarded request, escaped as in a query.
const callerHeader = "Scagent-Caller"

type callerKey struct{}

// withCaller returns a request whose caller is the result of name. Few routes need the name, so it is computed on demand.
func withCaller(r *http.Request, name func() string) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), callerKey{}, name))
}

// callerOf returns the caller of the request with this context, or "" if the caller is unknown.
func callerOf(ctx context.Context) string {
	if name, ok := ctx.Value(callerKey{}).(func() string); ok {
		return name()
	}
	return ""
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
		if caller, _ := url.QueryUnescape(r.Header.Get(callerHeader)); tasks.Line(caller) != "" {
			return tasks.Line(caller)
		}

		// Older agents send at most the user.
		user, _ := url.QueryUnescape(r.Header.Get(userHeader))
		return tasks.OwnerName(cmp.Or(user, "unknown"), cmp.Or(node, "unknown"))
	})
}
