package reach

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/time/rate"

	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/tracker"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/store/blob"
)

// ConnectorConfig configures a Connector.
type ConnectorConfig struct {
	Context context.Context // ends when the agent is closed
	ID      string          // of this node
	Port    *port.Port
	Access
	Nearby *port.Neighbours // networks of this host; nil on a test network
	Relays bool             // this node relays for others, if it has a secret

	// Advertise is the address at which other nodes reach this one. If it is the zero value, the
	// node announces the addresses of Iface, or of all interfaces if Iface is empty.
	Advertise netip.AddrPort
	Iface     string

	// Rotated handles a MessageRotated. Heard handles a MessageBus, without its first byte. Neither
	// may block.
	Rotated func()
	Heard   func(from string, msg []byte)
	// Call asks node to connect back, by sending a token over the link to it. It reports whether
	// there is such a link.
	Call func(node string, t port.Token) bool
	// Link opens a link to a node.
	Link   func(ctx context.Context, node string) error
	Logger *slog.Logger
}

// Connector connects this node to the other members of its pool: directly, by asking them to
// connect back, or through relays. It also handles the gossip messages and HTTP requests with which
// other nodes do the same. It is safe for concurrent use.
type Connector struct {
	ConnectorConfig
	*Dialer                  // opens connections to members
	Pool    *membership.Pool // must be set before it starts
	Relay   *Relay           // nil if this node doesn't relay for others
	tether  *Tether          // Watch starts it only in a pool with a secret

	Client, Bulk *http.Client    // take node ids as URL hosts; Bulk is for large contents
	Submitters   *http.Client    // in a secured pool, members must prove that they may submit
	Keepers      *http.Transport // like Submitters, but with no response timeout
	Raft         *http.Transport // for the messages among keepers
	Trackers     *http.Client    // to trackers, by URL

	BadMessages atomic.Uint64 // malformed or unknown gossip messages, counted by Handle

	addrsChanged wake.Signal // tells Follow that the result of Endpoints may have changed

	started   time.Time
	sessions  sessions       // TLS connections that this node has opened
	dials     chan struct{}  // a semaphore for the dials that other nodes have triggered
	notJoined rate.Sometimes // limits log lines that strangers can cause with announcements
	strangers strangers
	outside   atomic.Pointer[outside]
	probing   atomic.Int32                        // connection tests in progress for other nodes
	probed    membership.Recent[string, struct{}] // nodes that were tested recently
	linked    membership.Recent[string, struct{}] // the nodes to which a link has opened
	wg        sync.WaitGroup                      // the dials
}

// NewConnector returns a Connector.
func NewConnector(cfg ConnectorConfig) *Connector {
	c := &Connector{
		ConnectorConfig: cfg,
		addrsChanged:    wake.New(),
		started:         time.Now(),
		dials:           make(chan struct{}, maxDials),
		notJoined:       rate.Sometimes{First: 10, Interval: 10 * time.Second},
	}
	c.Dialer = New(Config{
		Dial:       c.dialDirect,
		Secure:     c.secure,
		Expect:     cfg.Port.Expect,
		Ask:        c.ask,
		Answer:     c.answer,
		Spawn:      c.spawn,
		Closed:     c.isClosed,
		Relayed:    func(node string) bool { return c.Secured() && len(c.relaysFor(node)) > 0 },
		Meet:       c.meet,
		TravelTime: c.TravelTime,
		Logger:     cfg.Logger,
	})

	c.tether = &Tether{conns: c, relays: map[string]*carrier{}}
	if cfg.Keys != nil && cfg.Relays {
		c.Relay = NewRelay(cfg.Port, func(to [8]byte, packet []byte) { c.Pool.PassOn(to, packet) })
	}

	c.makeClients()
	return c
}

// makeClients sets the HTTP clients.
func (c *Connector) makeClients() {
	c.Client = &http.Client{Transport: &http.Transport{
		DialContext:            c.DialHTTP,
		MaxIdleConnsPerHost:    16, // small files travel side by side
		MaxResponseHeaderBytes: 8 << 10,
		DisableCompression:     true,
	}}
	c.Bulk = &http.Client{Transport: &blob.Bulk{
		Dial:   func(ctx context.Context, node string) (net.Conn, error) { return c.Dial(ctx, port.SortHTTP, node) },
		Trusts: c.provesFullSecret,
	}}
	c.Submitters = &http.Client{Transport: &http.Transport{
		DialContext:            c.dialSubmitter,
		ResponseHeaderTimeout:  submitterTimeout,
		MaxResponseHeaderBytes: 16 << 10,
		IdleConnTimeout:        time.Minute,
		DisableCompression:     true,
	}}
	c.Keepers = &http.Transport{
		DialContext:            fewAtOnce(c.dialSubmitter),
		MaxIdleConnsPerHost:    64,
		MaxResponseHeaderBytes: 16 << 10,
		IdleConnTimeout:        time.Minute,
		DisableCompression:     true,
	}
	c.Raft = c.Keepers.Clone()
	c.Raft.DialContext = c.dialSubmitter
	c.Trackers = c.newTrackerClient()
}

type dialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// fewAtOnce wraps dial to spread out a burst of dials, because a node's port resets connections
// from a host that has too many handshakes open. A dial to an unresponsive node delays the others
// only briefly.
func fewAtOnce(dial dialFunc) dialFunc {
	const atOnce, maxWait = 16, 500 * time.Millisecond
	turns := make(chan struct{}, atOnce)

	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		select {
		case turns <- struct{}{}:
			release := sync.OnceFunc(func() { <-turns })
			defer release()
			defer time.AfterFunc(maxWait, release).Stop()
		case <-ctx.Done():
		}
		return dial(ctx, network, addr)
	}
}

// Beat returns a channel that fires at the next multiple of d since the pool started. This aligns
// an idle agent's periodic checks with its gossip probes, so that they cause no extra wake-ups.
func (c *Connector) Beat(d time.Duration) <-chan time.Time {
	return time.After(c.Pool.UntilBeat(d))
}

// Present returns the number of members that are present in the pool.
func (c *Connector) Present() (n int) {
	for range c.Pool.Present() {
		n++
	}
	return n
}

// Close closes the connections of the relay, and waits for the goroutines. The context must have
// ended, and the pool must be closed.
func (c *Connector) Close() {
	if c.Relay != nil {
		c.Relay.Close()
	}
	c.CloseIdle()
	c.wg.Wait()
}

// CloseIdle closes the HTTP connections that are not in use.
func (c *Connector) CloseIdle() {
	c.Client.CloseIdleConnections()
	c.Submitters.CloseIdleConnections()
	c.Keepers.CloseIdleConnections()
	c.Raft.CloseIdleConnections()
}

// DialAt opens a connection of the given sort to addr. Unless node is empty, the node at that
// address must have that id.
func (c *Connector) DialAt(ctx context.Context, sort port.Sort, node, addr string) (net.Conn, error) {
	if err := c.MayDial(addr); err != nil {
		return nil, err
	}

	began := time.Now()
	conn, err := c.Port.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}

	if !c.Secured() { // with TLS, secure measures the round trip, and proves who answered
		c.noteRoundTrip(node, began)
		return conn, nil
	}
	return c.secure(ctx, sort, node, conn)
}

// secure performs the TLS handshake with a node, if the pool has a secret. An empty id accepts any node.
func (c *Connector) secure(ctx context.Context, sort port.Sort, node string, conn net.Conn) (net.Conn, error) {
	config := c.TLS(sort, node)
	began := time.Now()
	conn, err := c.Port.Secure(ctx, sort, conn, config)
	c.sessions.add(conn)

	if err == nil && config != nil { // the handshake takes one round trip, also through a relay
		c.noteRoundTrip(node, began)
	}
	return conn, err
}

// noteRoundTrip records the time since began as a round-trip sample for node. It does nothing if
// node is empty.
func (c *Connector) noteRoundTrip(node string, began time.Time) {
	if node != "" {
		c.Pool.NoteRoundTrip(node, time.Since(began))
	}
}

// TravelTime returns how much to add to timeouts for node, to allow for its network latency.
// membership.Pool.TravelTime has the details.
func (c *Connector) TravelTime(node string) time.Duration { return c.Pool.TravelTime(node) }

// dialDirect opens a connection of the given sort to one of a member's own addresses.
func (c *Connector) dialDirect(ctx context.Context, sort port.Sort, node string) (net.Conn, error) {
	at, err := c.Pool.Endpoints(node)
	if err != nil {
		return nil, err
	}
	return membership.DialAny(ctx, at, func(ctx context.Context, addr string) (net.Conn, error) {
		return c.DialAt(ctx, sort, node, addr)
	})
}

// DialHTTP opens a connection for HTTP to a node. It is the DialContext of transports whose hosts are
// node ids.
func (c *Connector) DialHTTP(ctx context.Context, _, addr string) (net.Conn, error) {
	node, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	return c.Dial(ctx, port.SortHTTP, node)
}

func (c *Connector) isClosed(node string) bool {
	m, ok := c.Pool.Member(node)
	return ok && (m.Closed || m.Relayed)
}

// AskTracker announces this node to a tracker with a URL, and returns the addresses of the
// hosts that the tracker lists.
func (c *Connector) AskTracker(ctx context.Context, url string) (addrs []string, err error) {
	self := c.Pool.Self()
	hosts, err := tracker.Announce(ctx, c.Trackers, url, server.HostOf(&self))
	if err != nil {
		return nil, err
	}

	for _, h := range slices.Concat(hosts.Masters, hosts.Workers) {
		if h.ID != c.ID && !h.External {
			addrs = append(addrs, h.HostPort())
		}
	}

	slices.Sort(addrs)
	return slices.Compact(addrs), nil
}

// submitterTimeout is the timeout for connecting to a node that may submit, and for receiving its
// response headers.
const submitterTimeout = 10 * time.Second

// dialSubmitter is like DialHTTP, but in a secured pool it requires the node to prove that it may
// submit. A node with only a worker token can't own tasks or know a newer secret, whatever its id.
func (c *Connector) dialSubmitter(ctx context.Context, network, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, submitterTimeout)
	defer cancel()

	conn, err := c.DialHTTP(ctx, network, addr)
	if err != nil || c.Keys == nil {
		return conn, err
	}

	p, err := c.Keys.PeerOf(conn)
	if err == nil && !p.Submit {
		err = errors.New("it has a worker token")
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// provesFullSecret reports whether the other end of a connection has proved over TLS that it has more than a worker token.
// In an open pool, no node can.
func (c *Connector) provesFullSecret(conn net.Conn) bool {
	if c.Keys == nil {
		return false
	}

	p, err := c.Keys.PeerOf(conn)
	return err == nil && p.Submit
}

// newTrackerClient returns a client for tracker URLs. In a secured pool, it presents this node's
// certificate to https servers, and requires them to present a certificate of the same cluster.
func (c *Connector) newTrackerClient() *http.Client {
	d := &net.Dialer{Control: func(_, addr string, _ syscall.RawConn) error { return c.MayDial(addr) }} // names are already resolved
	t := &http.Transport{DialContext: d.DialContext, IdleConnTimeout: time.Minute}

	if c.Keys != nil {
		t.DialTLSContext = func(ctx context.Context, _, addr string) (net.Conn, error) {
			conn, err := d.DialContext(ctx, "tcp", addr)
			if err != nil {
				return nil, err
			}
			if conn, err = c.secure(ctx, port.SortHTTP, "", conn); err != nil {
				return nil, fmt.Errorf("%s: %w; hint: check that it has the same secret", addr, err)
			}
			return conn, nil
		}
	}
	return &http.Client{Transport: t}
}

// Request sends a request without a body to a member, using client, which should be one of the
// Connector's clients. It returns an error for a status of 300 or above.
func (c *Connector) Request(ctx context.Context, client *http.Client, method, node, path string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+node+path, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set(server.AskerHeader, c.ID)

	res, err := client.Do(req)
	if err == nil && res.StatusCode >= http.StatusMultipleChoices {
		res.Body.Close()
		return nil, fmt.Errorf("host %s responded with %s", node, res.Status)
	}
	return res, err
}

// Proven returns the node id in the client certificate of r, or "" if the pool has no secret.
func (c *Connector) Proven(r *http.Request) string {
	if c.Keys == nil {
		return ""
	}
	p, err := c.Keys.PeerOfTLS(r.TLS)
	if err != nil {
		return "" // the route has rejected it already
	}
	return p.Node
}

// Sender returns the member that sent r. In a secured pool, the client certificate identifies it.
// Otherwise the AskerHeader is trusted, because the port itself only accepts allowed hosts.
// ok is false if the sender isn't a present member.
func (c *Connector) Sender(r *http.Request) (m membership.Member, ok bool) {
	node := c.Proven(r)
	if c.Keys == nil {
		node = r.Header.Get(server.AskerHeader)
	}

	m, ok = c.Pool.Member(node)
	return m, ok && !m.Self && m.Status.Present()
}

// presenceInterval is how often WhilePresent checks the member list.
const presenceInterval = time.Second

// WhilePresent returns a context that also ends when a node is no longer in the pool, or has moved to another
// host. TCP would notice that only after many minutes.
func (c *Connector) WhilePresent(ctx context.Context, node string) (context.Context, context.CancelFunc) {
	return c.WhileExpected(ctx, node, 0)
}

// WhileExpected is like WhilePresent, but gives a failed node up to patience to come back.
func (c *Connector) WhileExpected(ctx context.Context, node string, patience time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	first, _ := c.Pool.Member(node)

	var wg sync.WaitGroup
	wg.Go(func() {
		defer cancel()
		defer context.AfterFunc(c.Context, cancel)()

		for wake.Wait(ctx, time.After(presenceInterval)) {
			m, _ := c.Pool.Member(node)
			moved := first.Traits.Has(membership.Replicated) && m.Boot != first.Boot
			mayReturn := m.Status == membership.Failed && time.Since(m.Since) < patience
			if moved || !m.Status.Present() && !mayReturn {
				return
			}
		}
	})

	return ctx, func() {
		cancel()
		wg.Wait()
	}
}

// answer opens the connection that a node has requested.
func (c *Connector) answer(ctx context.Context, node string, t port.Token) error {
	conn, err := c.dialToken(ctx, node, t)
	if err != nil {
		return err
	}
	return c.Port.Admit(conn)
}

// dialToken opens a connection to a member that is expecting one with the token t.
func (c *Connector) dialToken(ctx context.Context, node string, t port.Token) (net.Conn, error) {
	at, err := c.Pool.Endpoints(node) // never dial an address taken from the request itself
	if err != nil {
		return nil, err
	}
	return membership.DialAny(ctx, at, func(ctx context.Context, addr string) (net.Conn, error) {
		if err := c.MayDial(addr); err != nil {
			return nil, err
		}
		return c.Port.DialToken(ctx, addr, t)
	})
}
