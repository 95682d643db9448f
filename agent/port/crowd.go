package port

import (
	"net"
	"net/netip"
	"slices"
	"sync"
)

// Crowd limits the number of connections, from one address and in total. If the total is reached,
// a new connection replaces another one: the oldest connection of the address that has the most.
// An address that opens many connections therefore cannot lock out others. The methods may be
// called from any goroutine.
type Crowd struct {
	max       int // constant
	perSource int // constant

	mu       sync.Mutex // guards the fields below; not held over I/O
	closed   bool
	places   []place           // the oldest first
	expelled map[net.Conn]bool // evicted by newer connections, until Leave is called for them
}

// place is a connection in a Crowd, with its source address.
type place struct {
	conn   net.Conn
	source netip.Addr
}

// NewCrowd returns a Crowd that allows limit connections, of which perSource may come from one
// address.
func NewCrowd(limit, perSource int) *Crowd {
	return &Crowd{max: limit, perSource: perSource, expelled: make(map[net.Conn]bool)}
}

// Enter adds c to the Crowd, or returns false and the reason to refuse it. If c evicts another
// connection, Enter closes the evicted connection, and Leave will return true for it.
func (s *Crowd) Enter(c net.Conn) (Reason, bool) {
	source := addrPortOf(c.RemoteAddr()).Addr().Unmap()

	var expelled net.Conn
	defer func() { // after mu is unlocked
		if expelled != nil {
			drop(expelled)
		}
	}()

	s.mu.Lock()
	defer s.mu.Unlock()

	same := 0
	for _, p := range s.places {
		if p.source == source {
			same++
		}
	}

	switch {
	case s.closed:
		return RefusedClosed, false
	case same >= s.perSource:
		return RefusedSource, false
	case len(s.places) >= s.max:
		i := oldestOfLargestSource(s.places)
		expelled = s.places[i].conn
		s.places = slices.Delete(s.places, i, i+1)
		s.expelled[expelled] = true
	}

	s.places = append(s.places, place{c, source})
	return 0, true
}

// oldestOfLargestSource returns the index of the oldest connection of the source that has the most.
func oldestOfLargestSource(places []place) int {
	count := map[netip.Addr]int{}
	most := 0
	for _, p := range places {
		count[p.source]++
		most = max(most, count[p.source])
	}
	return slices.IndexFunc(places, func(p place) bool { return count[p.source] == most })
}

// Leave removes c, and reports whether another connection had replaced it.
func (s *Crowd) Leave(c net.Conn) (expelled bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.places = slices.DeleteFunc(s.places, func(p place) bool { return p.conn == c })
	expelled = s.expelled[c]
	delete(s.expelled, c)
	return expelled
}

// Close closes all connections, and accepts no more. Leave must still be called for them.
func (s *Crowd) Close() {
	s.mu.Lock()
	s.closed = true
	places := slices.Clone(s.places)
	s.mu.Unlock()

	for _, p := range places {
		drop(p.conn)
	}
}
