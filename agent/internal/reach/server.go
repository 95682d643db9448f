package reach

import (
	"crypto/tls"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/agent/secret"
)

// Caller says which clients may call a route of the port in a secured pool. In the other postures every
// client may call every route, because the port accepts only allowed hosts.
type Caller int

const (
	Members    Caller = iota + 1 // nodes, by their certificate
	Submitters                   // nodes whose certificate lets them submit
	Anyone                       // also programs such as curl, with a signature: see secret.SignRequest
	Invited                      // every client; the handler checks the key of an invitation, or of a node
)

// A guest is a connection without a client certificate. It stays open between requests. Without a secret
// the connections of all members are guests, and many workers fetch contents from one master at once.
const (
	maxGuests          = 2048
	maxGuestsPerSource = 256

	maxSecuredGuests          = 256 // programs such as curl, and strangers
	maxSecuredGuestsPerSource = 64
)

// Server serves other hosts at the port.
type Server struct {
	Access  Access
	Refused atomic.Uint64 // unauthorized requests
	Crowded atomic.Uint64 // connections closed because there were too many

	mux      http.ServeMux
	crowd    *port.Crowd
	nonces   secret.Nonces
	sessions sessions // of clients with a verified certificate
}

// HTTP returns the HTTP server. Requests are small and must arrive soon. Answers can be large, and have no
// time limit.
func (s *Server) HTTP() *http.Server {
	s.crowd = port.NewCrowd(maxGuests, maxGuestsPerSource)
	if s.Access.Secured() {
		s.crowd = port.NewCrowd(maxSecuredGuests, maxSecuredGuestsPerSource)
	}

	return &http.Server{
		Handler:           &s.mux,
		ConnState:         s.watchGuests,
		ReadTimeout:       30 * time.Second,
		ReadHeaderTimeout: 5 * time.Second,
		IdleTimeout:       time.Minute,
		MaxHeaderBytes:    16 << 10,
	}
}

// watchGuests closes new guests when there are too many.
func (s *Server) watchGuests(c net.Conn, state http.ConnState) {
	switch state {
	case http.StateNew:
		if hasVerifiedCertificate(c) {
			s.sessions.add(c)
			return
		}
		if _, ok := s.crowd.Enter(c); !ok {
			s.Crowded.Add(1)
			c.Close()
		}
	case http.StateClosed, http.StateHijacked:
		if s.crowd.Leave(c) {
			s.Crowded.Add(1)
		}
	}
}

// hasVerifiedCertificate reports whether the handshake of a connection has verified a certificate of the client.
func hasVerifiedCertificate(c net.Conn) bool {
	t, ok := c.(*tls.Conn)
	if !ok {
		return false
	}

	state := t.ConnectionState()
	return len(state.PeerCertificates) > 0 && !secret.IsKeyOnly(&state)
}

// Handle serves a pattern to some clients.
func (s *Server) Handle(pattern string, to Caller, h http.HandlerFunc) {
	s.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		if s.Access.Secured() && to != Invited {
			p, err := s.Access.Keys.PeerOfTLS(r.TLS)
			if err != nil && to == Anyone {
				err = s.Access.Keys.CheckRequest(r, &s.nonces)
			}

			switch {
			case err != nil:
				s.Refused.Add(1)
				w.Header().Set("WWW-Authenticate", "SC1")
				http.Error(w, "this pool requires a secret: "+err.Error(), http.StatusUnauthorized)
				return
			case to == Submitters && !p.Submit:
				s.Refused.Add(1)
				http.Error(w, api.ErrWorkerToken.Error(), http.StatusForbidden)
				return
			}
		}

		h(w, r)
	})
}
