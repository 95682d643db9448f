package api

import (
	"context"
	"io"
	"log"
	"net"
	"net/http"
	"time"

	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// HeaderTimeout limits the time that a client may take to send a request's headers. For a client
// without the token, it limits the whole request.
const HeaderTimeout = 5 * time.Second

// NewServer returns an HTTP server for the local API. It closes connections that send no
// request. Bodies and streams have no time limit.
func NewServer(h http.Handler) *http.Server {
	return &http.Server{
		Handler:           h,
		ReadHeaderTimeout: HeaderTimeout,
		IdleTimeout:       60 * time.Second,
		MaxHeaderBytes:    16 << 10,
		ErrorLog:          log.New(io.Discard, "", 0), // it would only report clients that hang up
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			if k, ok := c.(Caller); ok {
				ctx = WithUser(ctx, k)
			}
			return ctx
		},
		// Otherwise the server would answer "OPTIONS *" without the handler.
		DisableGeneralOptionsHandler: true,
	}
}

// Caller identifies the user who sent a request. Connections over the unix socket implement it.
type Caller interface{ User() string }

type userKey struct{}

// WithUser returns a context in which UserOf reports the user of c.
func WithUser(ctx context.Context, c Caller) context.Context {
	return context.WithValue(ctx, userKey{}, c)
}

// UserOf returns the user who has sent the request with this context, or "" if the user is unknown.
func UserOf(ctx context.Context) string {
	if k, ok := ctx.Value(userKey{}).(Caller); ok {
		return phrase.Line(k.User())
	}
	return ""
}

// IsFromOwner reports whether the request with this context is known to come from the agent's own
// user or from root.
func IsFromOwner(ctx context.Context) bool {
	c, ok := ctx.Value(userKey{}).(interface{ OwnsAgent() bool })
	return ok && c.OwnsAgent()
}
