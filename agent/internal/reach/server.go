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

// Caller says which clients may call a route in a secured pool. In a pool without a secret, every
// client may call every route, because the port itself only accepts allowed hosts.
type Caller int

const (
	Members    Caller = iota + 1 // nodes, by their certificate
	Submitters                   // nodes whose certificate lets them submit
	Anyone                       // also programs such as curl, with a signature: see secret.SignRequest
	Invited                      // any client; the handler itself checks an invitation's or a node's key
)

// These limit the number of guests, which are connections without a client certificate. A guest
// stays open between requests. The limits are higher without a secret, because all members are then
// guests, and many workers fetch contents from one master at once.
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
	sessions sessions // connections of clients with a verified certificate
}

// HTTP returns the http.Server for the port. It has short read timeouts because requests are small,
// and no write timeout because responses can be large.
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

// watchGuests tracks the connections that have no client certificate, and closes a new one if there
// are too many.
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

// Handle registers h for pattern. In a secured pool, only the kind of client given by to may call
// it.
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
