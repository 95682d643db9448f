package beacon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/observe/logs"
)

// interval is the approximate time between announcements of a pool.
const interval = 3 * time.Second

// ErrClosed is returned by Start after Close.
var ErrClosed = errors.New("beacon: closed")

// Config configures a Beacon. New copies it. Cluster, Node, Boot, Addr, Known and OnStranger are required.
type Config struct {
	// Cluster is the name of the cluster. Announcements of other clusters are ignored.
	Cluster string
	// Node is this node's id: 1 to 64 letters, digits and any of "-_.".
	Node string
	// Boot identifies one start of the node: a number in base 36 that grows with each start, at most 16
	// digits, lower case, without leading zeros.
	Boot string
	// Name is the display name, at most 64 bytes of UTF-8 without control characters.
	Name string
	// Addr is the address at which others reach this node; see SetAddr.
	Addr netip.AddrPort

	// Keys returns the keys of a cluster with a secret: at least one, each of at least 16 bytes.
	// The first key encrypts announcements and any key decrypts them, so keys can be rotated while
	// the beacon runs. The function is called for each datagram. If it is nil, announcements aren't
	// encrypted, and encrypted ones are dropped.
	Keys func() [][]byte

	// Known reports whether a node is a live member of this node's pool. It may be called from
	// several goroutines at once, and must return quickly.
	Known func(node string) bool
	// Left reports whether the process with this id and boot has left this node's pool in the last
	// minute, in which case a delayed call of OnStranger is skipped. Like Known, it must return
	// quickly. It may be nil.
	Left func(node, boot string) bool
	// OnStranger is called for each node of the cluster that is not Known. It isn't called after
	// Close. The Beacon holds a lock during the call, so OnStranger must neither block nor call the
	// Beacon.
	OnStranger func(Heard)
	// OnRejected is called for each announcement of a node with another secret; see Beacon.Sightings. It
	// must not block, and may be nil.
	OnRejected func()
	// Members returns the size of the pool. Members of a large pool delay their calls of
	// OnStranger, so that they don't all join a newcomer at once. Like Known, it must return
	// quickly. If it is nil, there is no delay.
	Members func() int

	// Services returns the services that this node announces to sc-discovery hosts (see the package
	// comment). Like Known, it must return quickly. The Beacon doesn't modify the result. If
	// Services is nil or Keys is set, the node announces no services.
	Services func() []Service
	// Network carries the announcements. Default: Multicast().
	Network Network
	// Prefer reports whether an interface leads to a LAN. If the host has more interfaces than a
	// Beacon can use, these are chosen first. It may be nil.
	Prefer func(name string) bool
	// Interfaces restricts the Beacon to the interfaces with these names. Default: all interfaces.
	Interfaces []string
	// Logger receives warnings about temporary failures. Default: no log.
	Logger *log.Logger
}

func (c *Config) log() *slog.Logger { return logs.From(c.Logger) }

// Heard is a node that announced itself and is not in the pool.
type Heard struct {
	Node, Name string
	// Addr is where to join the node: the advertised address if it is on the link or the cluster has Keys,
	// otherwise the source address of the announcement.
	Addr netip.AddrPort
}

// Stats are counters since Start. A dropped datagram is counted for the first matching reason, in the order of
// the fields.
type Stats struct {
	Sent       uint64 // announcements sent, counted once for all interfaces
	SendErrors uint64 // announcements and maps that could not be sent on any interface
	Received   uint64 // datagrams, including copies from several interfaces
	OffLink    uint64 // dropped: forwarded by a router, or from an address that is not on the link
	Malformed  uint64 // dropped: not an announcement, or with invalid fields
	Version    uint64 // dropped: unknown version
	Foreign    uint64 // dropped: other cluster
	Unsigned   uint64 // dropped: not sealed with one of Keys, or sealed although there are no Keys
	Conflicts  uint64 // dropped: sent by another node with this node's id
	NoAddress  uint64 // dropped: has no address that is reachable from here
	Replayed   uint64 // dropped: old sequence number or older boot
	Limited    uint64 // dropped: too many strangers, maps or externals
	Strangers  uint64 // reported to OnStranger
	Echoed     uint64 // announcements of this node, received through a network interface other than loopback
}

// Beacon announces a node and listens for others. Its methods are safe for concurrent use.
type Beacon struct {
	cfg         Config          // constant
	codec       codec           // constant
	ctx         context.Context // cancelled by Close
	cancel      context.CancelFunc
	wg          sync.WaitGroup // the goroutine of Beacon.run
	addrChanged wake.Signal

	// mu guards the fields below. It is held during calls of OnStranger, and while Start opens the
	// network, which may call Prefer. Only Start holds it during I/O.
	mu        sync.Mutex
	own       announcement // this node's last announcement
	conn      Conn         // nil before Start
	stats     Stats
	sightings []storedSighting    // the latest sighting of each node, oldest first
	externals map[string]external // the services of sc-discovery hosts by id, at most maxExternals
}

// New returns a Beacon, which is inactive until Start. It returns an error if Node, Boot, Name or
// Addr is invalid.
func New(cfg Config) (*Beacon, error) {
	cfg.Logger = cmp.Or(cfg.Logger, log.New(io.Discard, "", 0))
	cfg.Network = cmp.Or(cfg.Network, Multicast())
	if cfg.Members == nil {
		cfg.Members = func() int { return 0 }
	}
	cfg.Interfaces = slices.Clone(cfg.Interfaces)
	cfg.Addr = membership.Normalize(cfg.Addr)

	own := announcement{node: cfg.Node, boot: cfg.Boot, name: cfg.Name, addr: cfg.Addr}
	if err := own.check(); err != nil {
		return nil, fmt.Errorf("beacon: %w", err)
	}

	ctx, cancel := context.WithCancel(context.Background())
	return &Beacon{
		cfg:         cfg,
		codec:       newCodec(cfg.Cluster, cfg.Keys),
		ctx:         ctx,
		cancel:      cancel,
		addrChanged: wake.New(),
		externals:   make(map[string]external),
		own:         own,
	}, nil
}

// Start joins the multicast group and starts announcing and listening. It is called once. ctx bounds
// Start alone. A network that cannot multicast is not an error: the Beacon starts using an interface within
// a few seconds after it becomes usable.
func (b *Beacon) Start(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("beacon: start: %w", err)
	}

	b.mu.Lock()
	defer b.mu.Unlock()

	if b.ctx.Err() != nil {
		return ErrClosed
	}

	conn, err := b.cfg.Network.Open(Options{
		Addr:       b.own.addr,
		Interfaces: b.cfg.Interfaces,
		Prefer:     b.cfg.Prefer,
		Logger:     b.cfg.Logger,
	})
	if err != nil {
		return fmt.Errorf("beacon: %w", err)
	}

	b.conn = conn
	b.wg.Go(func() { b.run(conn) })
	return nil
}

// Close leaves the group and waits for all goroutines. It may be
// called twice, or before Start.
func (b *Beacon) Close() error {
	b.mu.Lock() // a concurrent Start may be starting the goroutines
	b.cancel()
	b.mu.Unlock()

	b.wg.Wait()
	return nil
}

// Stats returns the current counters.
func (b *Beacon) Stats() Stats {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.stats
}

func (b *Beacon) count(n *uint64) {
	b.mu.Lock()
	*n++
	b.mu.Unlock()
}

// SetAddr changes the announced address and announces it in the same way as at the start. It returns an error
// and changes nothing if the address is invalid, for example 0.0.0.0.
func (b *Beacon) SetAddr(addr netip.AddrPort) error {
	b.mu.Lock()
	defer b.mu.Unlock()

	own := b.own
	own.addr = membership.Normalize(addr)
	if err := own.check(); err != nil {
		return fmt.Errorf("beacon: %w", err)
	}

	if own != b.own {
		b.own = own
		b.addrChanged.Send()
	}
	return nil
}

// startDelays are the delays before each of the first announcements.
var startDelays = [...]time.Duration{0, 250 * time.Millisecond, 750 * time.Millisecond}

// run announces and listens until Close.
func (b *Beacon) run(conn Conn) {
	defer conn.Close()

	recv := newReceiver(b, conn.OnLink)
	var (
		step     int // index into startDelays; len(startDelays) after the start, or once another member was heard
		failed   bool
		announce = newAlarm(startDelays[0])
		maps     = time.NewTimer(0)
		mapUntil = time.Now().Add(mapsAtStart)
	)

	for {
		select {
		case <-b.ctx.Done():
			return

		case <-b.addrChanged:
			step = 0
			announce.set(startDelays[0])

		case <-announce.C:
			hello := step < len(startDelays) || b.cfg.Members() == 1
			failed = b.send(conn, hello, failed)

			step++
			if step < len(startDelays) {
				announce.set(startDelays[step])
			} else {
				announce.set(recv.nextInterval())
			}

		case p := <-conn.Receive():
			switch recv.receive(p) {
			case fromMember:
				step = len(startDelays)
				announce.set(recv.nextInterval())
			case helloFromMember:
				step = len(startDelays)
				announce.advance(replyDelay(b.cfg.Members()))
			case helloFromStranger:
				if n := b.cfg.Members(); n > smallPool { // the members of a small pool join the node at once
					step = len(startDelays)
					announce.advance(replyDelay(n))
				}
			case helloFromNeighbour: // a short command can then tell its user why it finds nobody
				announce.advance(replyDelay(b.cfg.Members()))
			case fromMapReader:
				now := time.Now()
				if now.After(mapUntil) { // the delay spreads the maps of the nodes
					maps.Reset(rand.N(maxReplyDelay))
				}
				mapUntil = now.Add(mapsAfterReader)
			}

		case <-maps.C:
			if !time.Now().After(mapUntil) {
				b.sendMap(conn)
				maps.Reset(mapInterval)
			}
		}
	}
}

// send announces the node and returns whether that failed. It logs only the first of consecutive failures.
func (b *Beacon) send(conn Conn, hello, failedBefore bool) bool {
	b.mu.Lock()
	b.own.seq++
	a := b.own
	b.mu.Unlock()

	a.hello = hello
	err := conn.Send(b.codec.encode(&a))
	if err == nil {
		b.count(&b.stats.Sent)
		return false
	}

	b.count(&b.stats.SendErrors)
	if !failedBefore {
		b.cfg.log().Warn("beacon: can't announce this agent by multicast, will try again", "error", err)
	}
	return true
}
