package reach

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/agent/port"
)

const (
	maxClients     = 1024
	maxJoined      = 1024 // pairs of connections
	maxJoinedOfOne = 64   // pairs that one node has requested
	meetTimeout    = 5 * time.Second
)

// ErrFull is returned when a relay has reached its limit of clients or connections.
var ErrFull = errors.New("this relay is full")

// Relay serves nodes that accept no connections. It forwards gossip packets for its clients, the
// nodes that are connected to it, and joins connections of two nodes. It cannot decrypt this
// traffic. Its methods may be called from any goroutine.
type Relay struct {
	port   *port.Port
	pass   func(to [8]byte, packet []byte)
	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	wg     sync.WaitGroup // one goroutine for each client and each pair

	delivered, dropped, joined, carried atomic.Uint64

	mu      sync.Mutex // guards the fields below
	clients map[[8]byte]*carrier
	pairs   int
	asked   map[string]int // pairs, by the node that requested them
}

// RelayStats has the counts of a Relay since its start.
type RelayStats struct {
	Clients, Pairs int    // current
	Delivered      uint64 // packets to clients
	Dropped        uint64 // packets for clients that read too slowly
	Joined         uint64 // pairs
	Bytes          uint64 // carried between pairs that have since closed
}

// NewRelay returns the Relay of a port. pass forwards a packet of a client to a node, and must not retain the packet.
func NewRelay(p *port.Port, pass func(to [8]byte, packet []byte)) *Relay {
	r := &Relay{port: p, pass: pass, clients: map[[8]byte]*carrier{}, asked: map[string]int{}}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	return r
}

// Full reports whether there is no room for another client.
func (r *Relay) Full() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.ctx.Err() != nil || len(r.clients) >= maxClients
}

// Serve registers the node with the given tag as a client until its connection ends, and returns
// immediately. The Relay takes ownership of c, which replaces any older connection from that node.
// in must read from c.
func (r *Relay) Serve(tag [8]byte, c net.Conn, in *bufio.Reader) {
	client := newCarrier(c, &r.dropped)
	frames := withoutBuffer(in, c)

	r.mu.Lock()
	defer r.mu.Unlock()
	old := r.clients[tag]
	if r.ctx.Err() != nil || old == nil && len(r.clients) >= maxClients {
		c.Close()
		return
	}

	if old != nil {
		old.conn.Close()
	}
	r.clients[tag] = client
	r.wg.Go(func() {
		client.run(frames, r.pass) // the client logs why the connection has ended
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.clients[tag] == client {
			delete(r.clients, tag)
		}
	})
}

// Deliver sends a packet to the client with the tag, and reports whether there is one. It never
// waits.
func (r *Relay) Deliver(to [8]byte, packet []byte) bool {
	r.mu.Lock()
	client := r.clients[to]
	r.mu.Unlock()
	if client == nil {
		return false
	}

	client.send(to, packet)
	r.delivered.Add(1)
	return true
}

// Join joins the next two connections with the token, as a node has requested.
func (r *Relay) Join(node string, t port.Token) error {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.ctx.Err() != nil || r.pairs >= maxJoined || r.asked[node] >= maxJoinedOfOne {
		return ErrFull
	}

	expected := r.port.ExpectTwo(t)
	if expected == nil {
		return errors.New("the token is in use")
	}

	r.pairs++
	r.asked[node]++
	r.wg.Go(func() {
		r.join(expected)

		r.mu.Lock()
		defer r.mu.Unlock()
		r.pairs--
		r.asked[node]--
		if r.asked[node] == 0 {
			delete(r.asked, node)
		}
	})
	return nil
}

func (r *Relay) join(expected *port.Expected) {
	ctx, cancel := context.WithTimeout(r.ctx, meetTimeout)
	defer cancel()

	var pair [2]net.Conn
	for i := range pair {
		select {
		case pair[i] = <-expected.Conn():
			defer pair[i].Close()
		case <-ctx.Done():
			expected.Close()
			return
		}
	}

	r.joined.Add(1)
	defer context.AfterFunc(r.ctx, func() {
		pair[0].Close()
		pair[1].Close()
	})()

	var wg sync.WaitGroup
	for i := range pair {
		wg.Go(func() {
			from, to := pair[i], pair[1-i]
			n, err := io.Copy(to, from) // the kernel does the copying if both are TCP
			r.carried.Add(uint64(n))
			if err != nil || !closeWrite(to) {
				to.Close()
				from.Close()
			}
		})
	}
	wg.Wait()
}

// closeWrite ends the sending direction of a connection, and reports whether that was possible.
func closeWrite(c net.Conn) bool {
	w, ok := c.(interface{ CloseWrite() error })
	return ok && w.CloseWrite() == nil
}

// Stats returns the current counts.
func (r *Relay) Stats() RelayStats {
	r.mu.Lock()
	defer r.mu.Unlock()
	return RelayStats{
		Clients:   len(r.clients),
		Pairs:     r.pairs,
		Delivered: r.delivered.Load(),
		Dropped:   r.dropped.Load(),
		Joined:    r.joined.Load(),
		Bytes:     r.carried.Load(),
	}
}

// Close closes all connections, and waits for the goroutines.
func (r *Relay) Close() {
	r.mu.Lock()
	r.cancel()
	for _, c := range r.clients {
		c.conn.Close()
	}
	r.mu.Unlock()
	r.wg.Wait()
}
