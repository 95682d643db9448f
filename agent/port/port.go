package port

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/scagent/scagent/tasks/observe/logs"
)

// DefaultNumber is the default port of an agent, for TCP and UDP.
const DefaultNumber = 44201

// Config configures a Port. The zero Config is the default; Open copies it.
type Config struct {
	// Bind is the address to listen on, ADDR or ADDR:PORT; see ParseBind. Default: [::]:44201,
	// which includes IPv4.
	Bind string

	// Strict makes Open fail if the port is taken. Otherwise Open uses another, free port. Set it
	// when a person chose the port, or other nodes expect the agent there. It has no effect for
	// port 0. Default: false.
	Strict bool
	// Patience is how long Open keeps retrying if Strict is set and the port is taken, but no
	// program is listening on it. Linux assigns ports from 32768 upwards to outgoing connections,
	// so one of them may occupy this port for a while. Default: 0.
	Patience time.Duration

	// Allow reports whether an address may send packets and open connections. Traffic from other
	// addresses is counted and dropped before a byte is read. Allow is called for every packet and
	// connection, so it must be fast. If it is nil, all addresses are allowed. [Neighbours.Has] is
	// a suitable function.
	Allow func(netip.Addr) bool

	// DirectOnly drops UDP packets, and connections for gossip and tasks, if they have passed a
	// router. They must arrive with the TTL or hop limit of 255 with which agents send them (RFC
	// 5082). Only Linux reports the TTL, so other systems rely on Allow alone. HTTP is exempt,
	// because other programs speak it too, and the source address of a TCP connection can't be
	// forged from another network.
	DirectOnly bool

	// TLS, if not nil, makes TLS mandatory for all connections. Their protocol (gossip, tasks or
	// HTTP) is then selected by ALPN. The handshake must finish within FirstByteTimeout.
	TLS *tls.Config

	// Network opens the sockets. Default: Machine.
	Network Network

	// Logger receives lines like "[WARN] port: event: key=value". Default: no log.
	Logger *log.Logger

	// FirstByteTimeout is how long a new connection may stay silent before it is closed. Default:
	// 5s.
	FirstByteTimeout time.Duration
}

func (c *Config) log() *slog.Logger { return logs.From(c.Logger) }

// hasSecret reports whether all connections must use TLS.
func (c *Config) hasSecret() bool { return c.TLS != nil }

const (
	// maxStrangers is how many connections may be waiting for their first byte or for the end of
	// their handshake. Beyond that, each new connection evicts an older one (see Crowd).
	maxStrangers = 256
	// maxPerSource is how many connections from one IP address may be waiting for their first byte
	// or for the end of their handshake.
	maxPerSource = 32
	// maxBacklog is how many connections each listener queues until they are accepted. Further
	// connections are closed.
	maxBacklog = 128
)

// Port is an open address. Its methods may be called from any goroutine.
type Port struct {
	config    Config // constant
	tcp       net.Listener
	packets   net.PacketConn
	reserved  net.PacketConn // keeps other programs from binding the UDP port; may be nil
	listeners [3]*listener   // by Sort: gossip, links and HTTP

	counts    counts
	strangers *Crowd
	refusals  rate.Sometimes // limits log lines about refused connections
	unproved  rate.Sometimes // limits log lines about nodes without the secret
	lowHops   sync.Once      // makes checkDialed warn only once

	ctx    context.Context // cancelled by Close
	cancel context.CancelFunc
	wg     sync.WaitGroup // the accepting goroutine, and one for each connection not yet sorted

	mu       sync.Mutex // guards expected, and serializes Admit with Close; not held over I/O
	expected map[Token]*Expected
}

// Open binds the address and starts accepting connections. ctx applies only to Open itself. If the
// port is taken and config.Strict is set, the error is one line that includes a hint for the user.
func Open(ctx context.Context, config Config) (*Port, error) {
	config.Network = cmp.Or(config.Network, Machine)
	config.Logger = cmp.Or(config.Logger, log.New(io.Discard, "", 0))
	config.FirstByteTimeout = cmp.Or(config.FirstByteTimeout, 5*time.Second)

	bind, _, err := ParseBind(config.Bind)
	if err != nil {
		return nil, err
	}

	tcp, packets, err := config.listen(ctx, bind)
	if isTaken(err) && !config.Strict && bind.Port() != 0 {
		free := netip.AddrPortFrom(bind.Addr(), 0)
		tcp, packets, err = config.openSockets(ctx, free.String())
		if err == nil {
			config.log().Info("port: already in use, using another one", "taken", bind, "used", tcp.Addr())
		}
	}
	if err != nil {
		return nil, explain(bind, err)
	}

	p := &Port{
		config:    config,
		tcp:       tcp,
		packets:   packets,
		strangers: NewCrowd(maxStrangers, maxPerSource),
		refusals:  rate.Sometimes{First: 1, Interval: time.Minute},
		unproved:  rate.Sometimes{First: 10, Interval: time.Minute},
		expected:  make(map[Token]*Expected),
	}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	for i := range p.listeners {
		p.listeners[i] = newListener(tcp.Addr())
	}

	if config.Network == Machine && bind.Addr().IsUnspecified() && config.hasSecret() {
		p.reserved = reservePort(ctx, p.Addr().Port())
	}

	p.wg.Go(func() { p.accept(tcp) })
	return p, nil
}

// listen opens the sockets. If Strict is set and the port is taken, it retries for up to
// Config.Patience.
func (c *Config) listen(ctx context.Context, bind netip.AddrPort) (net.Listener, net.PacketConn, error) {
	until := time.Now().Add(c.Patience)
	for {
		tcp, packets, err := c.openSockets(ctx, bind.String())
		if !c.Strict || !isTaken(err) || time.Now().After(until) {
			return tcp, packets, err
		}

		// A program that listens there will not release the port soon.
		if served := c.isServed(ctx, bind); served {
			return tcp, packets, err
		}

		c.log().Warn("port: in use by another program's connection, trying again", "addr", bind, "until", until.Format(time.TimeOnly))
		select {
		case <-time.After(5 * time.Second):
		case <-ctx.Done():
			return nil, nil, err
		}
	}
}

// isServed reports whether a program accepts connections at an address of this host.
func (c *Config) isServed(ctx context.Context, at netip.AddrPort) bool {
	if at.Addr().IsUnspecified() {
		at = netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), at.Port())
	}

	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	conn, err := c.Network.Dial(ctx, at.String())
	if err == nil {
		conn.Close()
	}
	return err == nil
}

// Gossip returns the listener for memberlist's streams. Like Links and HTTP, it returns the same
// listener at each call. Closing that listener refuses further gossip connections, but doesn't
// affect the other protocols.
func (p *Port) Gossip() net.Listener { return p.listeners[SortGossip] }

// Links returns the listener for the connections that carry tasks. Their first byte, LinkMagic, is
// still unread when they are accepted.
func (p *Port) Links() net.Listener { return p.listeners[SortLink] }

// HTTP returns the listener of HTTP connections.
func (p *Port) HTTP() net.Listener { return p.listeners[SortHTTP] }

// Packets returns the UDP socket. It drops packets that Config.Allow or Config.DirectOnly reject.
// The Port closes it.
func (p *Port) Packets() net.PacketConn {
	if p.config.Allow == nil && !p.config.DirectOnly {
		return p.packets
	}
	return &packetFilter{
		PacketConn: p.packets,
		allow:      p.config.Allow,
		direct:     p.config.DirectOnly,
		counts:     &p.counts,
	}
}

// Dial connects to addr, "ip:port", over TCP. The caller owns the connection, and its first byte
// determines the Sort.
func (p *Port) Dial(ctx context.Context, addr string) (net.Conn, error) {
	c, err := p.config.Network.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}

	p.checkDialed(c)
	return c, nil
}

// Addr returns the bound address. Its IP address may be unspecified; OwnAddrs returns those
// that other hosts can dial.
func (p *Port) Addr() netip.AddrPort {
	addr := addrPortOf(p.tcp.Addr())
	return netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port())
}

// Close closes the sockets, the listeners and all connections that haven't been accepted yet, and
// waits for the Port's goroutines to end. Accepted connections stay open. It may be called twice.
func (p *Port) Close() (failed error) {
	p.mu.Lock()
	p.cancel()
	p.mu.Unlock()

	if p.reserved != nil {
		p.reserved.Close()
	}
	for _, socket := range []io.Closer{p.tcp, p.packets} {
		if err := socket.Close(); !errors.Is(err, net.ErrClosed) { // its user may have closed it
			failed = errors.Join(failed, err)
		}
	}

	p.strangers.Close()
	for _, l := range p.listeners {
		l.Close()
	}
	p.wg.Wait()
	return failed
}

// addrPortOf returns the address of a TCP or UDP socket, or the zero AddrPort.
func addrPortOf(a net.Addr) netip.AddrPort {
	if a, ok := a.(interface{ AddrPort() netip.AddrPort }); ok {
		return a.AddrPort()
	}
	return netip.AddrPort{}
}
