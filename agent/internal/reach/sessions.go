package reach

import (
	"crypto/tls"
	"net"
	"slices"
	"sync"
	"weak"

	"github.com/scagent/scagent/agent/secret"
)

// sessions remembers TLS connections, so that they can be closed when their secret is withdrawn. It holds weak
// pointers, so the owners of the connections need not report their end. The zero value is ready to use.
type sessions struct {
	mu      sync.Mutex
	conns   []weak.Pointer[tls.Conn]
	pruneAt int // the length of conns at which collected connections are dropped
}

// add remembers a connection, if it uses TLS.
func (s *sessions) add(c net.Conn) {
	t, ok := c.(*tls.Conn)
	if !ok {
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	if len(s.conns) >= s.pruneAt {
		s.conns = slices.DeleteFunc(s.conns, func(p weak.Pointer[tls.Conn]) bool { return p.Value() == nil })
		s.pruneAt = 2*len(s.conns) + 16
	}
	s.conns = append(s.conns, weak.Make(t))
}

// closeRejected closes the connections whose peer authenticated with a secret that keys no longer
// accepts.
func (s *sessions) closeRejected(keys *secret.Keyring) {
	s.mu.Lock()
	conns := slices.Clone(s.conns)
	s.mu.Unlock()

	for _, p := range conns {
		t := p.Value()
		if t == nil {
			continue
		}
		if _, err := keys.PeerOf(t); err != nil {
			t.NetConn().Close() // tls.Conn.Close could block on the other end
		}
	}
}

// CloseRejected closes the connections of this node to nodes that proved a secret that is no longer accepted.
func (c *Connector) CloseRejected() { c.sessions.closeRejected(c.Keys) }

// CloseRejected closes the connections of clients that proved a secret that is no longer accepted.
func (s *Server) CloseRejected() { s.sessions.closeRejected(s.Access.Keys) }
