package wire

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/tasks/observe/logs"
)

// Events receives the events of links. One goroutine calls Up before the first frame of a link, and
// Down after the last. The methods must not block. If a link replaces another one to the same node,
// Down is called for the old link first.
type Events interface {
	Up(l *Link)
	Down(l *Link, err error)
	// Load reports the load of the other node.
	Load(l *Link, ld Load)
}

// noEvents ignores all events.
type noEvents struct{}

func (noEvents) Up(*Link)          {}
func (noEvents) Down(*Link, error) {}
func (noEvents) Load(*Link, Load)  {}

// Config configures a Hub.
type Config struct {
	Self Hello // required

	// Listener accepts connections from other nodes, and must deliver them with their first byte
	// unread. It should fail only once the hub has closed it. If it is nil, other nodes can't dial
	// this one.
	Listener net.Listener
	// Dial opens a connection to a node. If it is nil, this node can't dial.
	Dial func(ctx context.Context, node string) (net.Conn, error)
	// Check returns the rights of a connecting node, for example based on the connection's
	// certificate. Returning an error rejects the link. If Check is nil, every node may send
	// everything. It may be called concurrently.
	Check func(conn net.Conn, peer Hello) (Rights, error)

	// Called handles another node's request, made with Link.SendCall, to open a connection to it.
	// It must not block. If it is nil, these requests are ignored.
	Called func(node string, token [16]byte)

	// Opened is called for each new link, before Events.Up, also on a node without Events. It must
	// not block, and may be nil.
	Opened func(node string)

	Master FromWorker // nil: frames from workers are ignored
	Worker FromMaster // nil: frames from masters are ignored
	Events Events     // may be nil
	// Load returns this node's load. The links' writers may call it at any time, and it must not
	// block. If it is nil, the load is always zero.
	Load func() Load
	// Needed reports whether the link to a node must stay open even though no task has begun or
	// ended on it for two minutes. If not, a hub with more than 16 links closes it. If Needed is
	// nil, all links stay open.
	Needed func(node string) bool

	// KeepAlive is the time between two pings on a link. Default: 1s.
	KeepAlive time.Duration
	// UntilBeat returns the time until other periodic work wakes this process, at most d. The first
	// 16 links send their pings at that time. If it is nil, each link keeps its own schedule.
	UntilBeat func(d time.Duration) time.Duration
	// Lease is how long a link may receive nothing before it counts as broken. It must be at least
	// twice KeepAlive. The default is 3s, or three times KeepAlive if that is longer.
	//
	// The break is noticed up to a quarter of KeepAlive later, and time during which this process
	// was suspended doesn't count. On Linux, if the other host's kernel still answers, the node is
	// considered slow rather than gone, and gets ten times the Lease.
	Lease time.Duration
	// MaxLinks is the highest number of links; the hub refuses more. Default: 4096.
	MaxLinks int
	Logger   *log.Logger // nil: no log
}

func (c *Config) log() *slog.Logger { return logs.From(c.Logger) }

// slowLeases is how many leases a link stays up for while only the other host's kernel answers. On
// an overloaded host, the agent may get no processor time for many seconds while its tasks keep
// running.
const slowLeases = 10

// maxHandshakes is the highest number of accepted connections whose hello has not arrived yet. The
// hub closes further ones at once.
const maxHandshakes = 256

// Hub holds the links of one node: at most one to each other node.
type Hub struct {
	cfg    Config // constant
	epoch  time.Time
	ctx    context.Context // ends with Close
	cancel context.CancelCauseFunc
	wg     sync.WaitGroup // every goroutine of the hub and its links

	serial atomic.Uint64 // the serial number of the last hello

	accepted, dialed, refused, malformed, forbidden atomic.Uint64
	traffic                                         counters // totals for all links to other nodes

	// mu guards the fields below. It is never held over I/O or a callback.
	// Lock order: Hub.mu, then Link.mu.
	mu         sync.Mutex
	started    bool
	closed     bool
	links      map[string]*Link    // by node id: the newest link, until Events.Down has returned
	dials      map[string]*dialing // by node
	handshakes int                 // accepted connections whose hello has not arrived yet
}

// HubStats has the counters of a hub.
type HubStats struct {
	Links     int    // links that are up now
	Accepted  uint64 // links that other nodes opened
	Dialed    uint64 // links that this node opened
	Refused   uint64 // incoming connections that did not become links
	Malformed uint64 // links closed because of a malformed frame
	Forbidden uint64 // links closed because the other node had no right to send a frame
	Traffic          // total of all links to other nodes
}

// Traffic counts frames and bytes.
type Traffic struct{ FramesIn, BytesIn, FramesOut, BytesOut uint64 }

// counters accumulates the numbers in a Traffic atomically.
type counters struct{ framesIn, bytesIn, framesOut, bytesOut atomic.Uint64 }

// NewHub checks cfg and returns a hub, which does nothing before Start.
func NewHub(cfg Config) (*Hub, error) {
	cfg.KeepAlive = cmp.Or(cfg.KeepAlive, time.Second)
	cfg.Lease = cmp.Or(cfg.Lease, max(3*time.Second, 3*cfg.KeepAlive))
	cfg.MaxLinks = cmp.Or(cfg.MaxLinks, 4096)
	cfg.Events = cmp.Or[Events](cfg.Events, noEvents{})
	if cfg.Load == nil {
		cfg.Load = func() Load { return Load{} }
	}
	cfg.Logger = cmp.Or(cfg.Logger, log.New(io.Discard, "", 0))

	if err := cfg.Self.validate(); err != nil {
		return nil, fmt.Errorf("config: Self: %w", err)
	}
	if cfg.Lease < 2*cfg.KeepAlive {
		return nil, fmt.Errorf("config: Lease is %v, expected at least twice KeepAlive, %v", cfg.Lease, 2*cfg.KeepAlive)
	}

	h := &Hub{
		cfg:   cfg,
		epoch: time.Now().Add(-1), // so that no stamp is 0
		links: make(map[string]*Link),
		dials: make(map[string]*dialing),
	}
	h.ctx, h.cancel = context.WithCancelCause(context.Background())
	return h, nil
}

// Start lets the hub accept and dial. It is called once.
func (h *Hub) Start() {
	h.mu.Lock()
	defer h.mu.Unlock()

	if h.started || h.closed {
		return
	}

	h.started = true
	if h.cfg.Listener != nil {
		h.wg.Go(h.listen)
	}
}

// Get returns the link to the node, or nil if there is none. A link is available from the time that
// Events.Up returns until it goes down.
func (h *Hub) Get(node string) *Link {
	h.mu.Lock()
	defer h.mu.Unlock()
	if l := h.links[node]; l != nil && l.usable() {
		return l
	}
	return nil
}

// SendLoad calls Link.SendLoad for all links.
func (h *Hub) SendLoad() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, l := range h.links {
		cmp.Or(l.far, l).SendLoad()
	}
}

// Stats returns the current counters.
func (h *Hub) Stats() HubStats {
	var s HubStats

	h.mu.Lock()
	for _, l := range h.links {
		if l.usable() {
			s.Links++
		}
	}
	h.mu.Unlock()

	s.Accepted = h.accepted.Load()
	s.Dialed = h.dialed.Load()
	s.Refused = h.refused.Load()
	s.Malformed = h.malformed.Load()
	s.Forbidden = h.forbidden.Load()
	t := &h.traffic
	s.Traffic = Traffic{
		FramesIn:  t.framesIn.Load(),
		BytesIn:   t.bytesIn.Load(),
		FramesOut: t.framesOut.Load(),
		BytesOut:  t.bytesOut.Load(),
	}
	return s
}

// Close closes the listener and all links. Pending frames are still written, as with Link.Close.
// It returns when all goroutines of the hub have ended and Down was called for every link. It may
// be called twice, but not from a handler.
func (h *Hub) Close() error {
	h.mu.Lock()
	first := !h.closed
	h.closed = true
	links := slices.Collect(maps.Values(h.links))
	h.mu.Unlock()

	h.cancel(ErrClosed)

	var err error
	if first && h.cfg.Listener != nil {
		err = h.cfg.Listener.Close()
		if errors.Is(err, net.ErrClosed) {
			err = nil
		}
	}

	for _, l := range links {
		l.Close(ErrClosed)
	}
	h.wg.Wait()
	return err
}

// now is the hub's clock: the time since NewHub, never 0.
func (h *Hub) now() time.Duration { return time.Since(h.epoch) }
