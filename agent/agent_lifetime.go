package agent

import (
	"context"
	"errors"
	"log"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/agent/api"
)

// lifetime tracks an agent's state from New to Close, and the goroutines and servers that Close
// must end.
type lifetime struct {
	logger    *slog.Logger
	stdLogger *log.Logger // the same log as logger, for APIs that need a *log.Logger
	state     atomic.Int32
	hasParts  atomic.Bool     // Start has opened all parts; it stays set after Close
	ctx       context.Context // ends with Close
	cancel    context.CancelFunc
	wg        sync.WaitGroup // goroutines of the agent itself
	servers   []*http.Server // constant from Start on
}

// The values of lifetime.state.
const (
	fresh = iota
	starting
	up
	closed
)

// Errors of an agent that isn't running. Their codes tell clients of the HTTP API to try again.
var (
	// ErrNotStarted is returned by methods that need the pool if Start hasn't completed yet.
	ErrNotStarted error = &api.Error{Code: api.CodeStarting, Message: "the agent hasn't started yet", Status: http.StatusServiceUnavailable}
	// ErrClosed is returned by those methods after Stop or Close.
	ErrClosed error = &api.Error{Code: api.CodeClosing, Message: "the agent is closed", Status: http.StatusServiceUnavailable}
)

// running returns an error if the agent is not up.
func (l *lifetime) running() error {
	switch l.state.Load() {
	case up:
		return nil
	case closed:
		return ErrClosed
	}
	return ErrNotStarted
}

// serve runs an HTTP server in the background until closeServers is called.
func (l *lifetime) serve(at net.Listener, s *http.Server) {
	s.ErrorLog = l.stdLogger
	l.servers = append(l.servers, s)
	l.wg.Go(func() {
		if err := s.Serve(at); err != nil && !errors.Is(err, http.ErrServerClosed) && l.ctx.Err() == nil {
			l.logger.Error("agent: HTTP server stopped", "addr", at.Addr(), "err", err)
		}
	})
}

// answerTimeout bounds how long closeServers waits for HTTP requests in progress.
const answerTimeout = 200 * time.Millisecond

// closeServers shuts down the HTTP servers. It waits briefly, so that a request that made the agent
// close still gets its response. Longer requests are cut off.
func (l *lifetime) closeServers() {
	for _, s := range l.servers {
		ctx, cancel := context.WithTimeout(context.Background(), answerTimeout)
		if s.Shutdown(ctx) != nil {
			s.Close()
		}
		cancel()
	}
}
