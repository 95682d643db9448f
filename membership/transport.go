package membership

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/scagent/scagent/membership/internal/guard"
	"github.com/scagent/scagent/membership/seal"
	"github.com/scagent/scagent/membership/wake"
)

// transport is the memberlist.Transport of a Pool. The guard checks everything that it receives.
type transport struct {
	pool    *Pool
	sources sources        // the address from which each node's packets have recently come
	self    netip.AddrPort // this node's GossipAddr
	timeout time.Duration  // time limit for a whole stream
	guard   *guard.Guard

	sealer *seal.Sealer   // nil if packets aren't encrypted
	limits *guard.Limiter // limits the rate of received packets

	// A separate sealer and limiter check the packets that this node forwards as a relay, see mayForward.
	forwardSealer *seal.Sealer
	forwardLimits *guard.Limiter

	packetCh chan *memberlist.Packet // unbuffered: the kernel queues packets
	streamCh chan net.Conn           // unbuffered
	streams  *guard.StreamLimiter
	refused  Recent[string, struct{}] // processes that refused a connection, by memberlist name

	packetsIn, packetsOut atomic.Uint64

	wg sync.WaitGroup // readPackets and accept
}

var _ memberlist.NodeAwareTransport = (*transport)(nil)

func newTransport(p *Pool, timeout time.Duration, g *guard.Guard) *transport {
	c := &p.config
	t := &transport{
		pool:          p,
		self:          GossipAddr(c.ID),
		timeout:       timeout,
		guard:         g,
		packetCh:      make(chan *memberlist.Packet),
		streamCh:      make(chan net.Conn),
		streams:       guard.NewStreamLimiter(g, &p.counters),
		limits:        guard.NewLimiter(),
		forwardLimits: guard.NewLimiter(),
	}

	if c.GossipKeys != nil {
		t.sealer = seal.New(c.ID, session(c.Boot), c.GossipKeys)
		t.forwardSealer = seal.New(c.ID, 0, c.GossipKeys)
	} else {
		// Unencrypted packets don't identify their sender, so use the name in each ping to learn
		// which node a source address belongs to.
		g.OnPing = func(name string, source netip.AddrPort) {
			t.recordSource(TagOf(name[:guard.IDChars]), source)
		}
	}
	return t
}

// session returns the session number for seal. The boot in its high bits grows with each start. The
// random low bits distinguish processes that run with the same boot from a copied state directory.
func session(boot string) uint64 {
	n, _ := strconv.ParseUint(boot, 36, 52) // validated; below 36^10
	return n<<12 | rand.Uint64N(1<<12)
}

// unseal returns the content of a packet, which shares no memory with b.
func (t *transport) unseal(b []byte) ([]byte, error) {
	if t.sealer == nil {
		return bytes.Clone(b), nil
	}

	b, err := t.sealer.Open(nil, b, t.self)
	switch {
	case errors.Is(err, seal.ErrUnknownKey):
		return nil, guard.ReasonUnknownKey
	case errors.Is(err, seal.ErrForged):
		return nil, guard.ReasonForged
	case errors.Is(err, seal.ErrReplayed):
		return nil, guard.ReasonReplayed
	case err != nil:
		return nil, guard.ReasonUnsealed
	}
	return b, nil
}

// start starts reading packets and accepting streams.
func (t *transport) start() {
	t.wg.Go(t.readPackets)
	t.wg.Go(t.accept)
}

// readPackets reads the UDP socket until the Pool closes. It forwards the packets for clients of this relay, and passes
// the others to receive.
func (t *transport) readPackets() {
	buf := make([]byte, guard.MaxPacketBytes+1) // the extra byte reveals packets that are too long
	for t.pool.ctx.Err() == nil {
		n, from, err := t.pool.config.Packets.ReadFrom(buf)
		if err != nil {
			t.pool.sleep(errorPause)
			continue
		}
		t.packetsIn.Add(1)

		b := buf[:n]
		mayBeRelayed := t.sealer != nil && n > relayHeaderBytes
		switch {
		case mayBeRelayed && b[0] == packetForClient:
			to := [8]byte(b[1:relayHeaderBytes]) // the tag of the receiver
			packet := b[relayHeaderBytes:]
			if allowed := t.mayForward(to, packet); allowed {
				t.pool.config.Relays.Deliver(to, packet)
			}
		case mayBeRelayed && b[0] == packetForwarded:
			t.receive(b[1:], netip.AddrPort{})
		default:
			t.receive(b, guard.SourceOf(from))
		}
	}
}

// receive passes a packet to memberlist, and blocks until memberlist takes it. A relayed packet has no valid
// source.
func (t *transport) receive(packet []byte, source netip.AddrPort) {
	now := time.Now()

	// Unseal before the rate limit: source addresses can be forged, and packets from outside
	// the pool must not use up a member's limit. Rejecting a bad seal costs little more than
	// receiving the packet.
	b, err := t.unseal(packet)
	relayed := !source.IsValid() && t.sealer != nil
	switch {
	case relayed && err == guard.ReasonReplayed:
		err = guard.ReasonCopy // another copy arrived earlier
	case relayed && err == nil:
		source = addrOfTag(seal.SenderOf(packet)) // the limit and the reply apply to the sender, not to the relay
	case err == nil && t.sealer != nil:
		t.recordSource(seal.SenderOf(packet), source)
	}

	if err == nil {
		err = t.limits.Allow(source, now)
	}
	if err == nil {
		b, err = t.guard.CheckPacket(b, source)
	}
	if err != nil {
		why, _ := err.(guard.Reason) // all of the errors above are of this type
		t.pool.counters.Add(why)
		return
	}
	if len(b) == 0 {
		return // the packet only repeated what this node is gossiping itself
	}

	t.noteNews(b)
	wake.Put(t.pool.ctx, t.packetCh, &memberlist.Packet{Buf: b, From: net.UDPAddrFromAddrPort(source), Timestamp: now})
}

// noteNews resumes gossip if a packet has news of a member.
func (t *transport) noteNews(packet []byte) {
	if t.guard.HasNews(packet) {
		t.pool.lull.end()
	}
}

// accept passes incoming streams to memberlist until the Pool closes.
func (t *transport) accept() {
	for t.pool.ctx.Err() == nil {
		if !t.streams.Acquire(t.pool.ctx) {
			return
		}

		c, err := t.pool.config.Listener.Accept()
		if err != nil {
			t.streams.Release()
			t.pool.sleep(errorPause)
			continue
		}

		s := t.streams.Accepted(t.pool.ctx, c, t.timeout)
		if s == nil {
			t.pool.counters.Add(guard.ReasonStreams)
			continue
		}
		if !wake.Put(t.pool.ctx, t.streamCh, net.Conn(s)) {
			s.Close()
		}
	}
}

// errorPause is the wait after a socket error, such as too many open files.
const errorPause = 50 * time.Millisecond

// FinalAdvertiseAddr implements memberlist.Transport.
func (t *transport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return t.self.Addr().AsSlice(), int(t.self.Port()), nil
}

// WriteTo implements memberlist.Transport.
func (t *transport) WriteTo(b []byte, addr string) (time.Time, error) {
	return t.WriteToAddress(b, memberlist.Address{Addr: addr})
}

// WriteToAddress implements memberlist.NodeAwareTransport. After Shutdown it drops packets without an
// error.
func (t *transport) WriteToAddress(b []byte, addr memberlist.Address) (time.Time, error) {
	to, err := netip.ParseAddrPort(addr.Addr)
	if err != nil {
		return time.Time{}, fmt.Errorf("send a packet: %w", err)
	}
	t.guard.ObserveSent(b)
	t.noteNews(b)

	if t.pool.surge.active() {
		b = t.guard.Thin(b, t.pool.surge.allow)
	}
	if b == nil {
		return time.Now(), nil
	}

	// memberlist knows a member by its GossipAddr, which stands for its id and cannot be routed. route finds the real
	// address. Any other address is used as it is.
	at := to
	heardDirectly := true
	hasRoute := true
	if isGossipAddr(to) {
		at, heardDirectly, hasRoute = t.route(addr.Name, to)
	}

	t.packetsOut.Add(1)
	if t.sealer != nil {
		b = t.sealer.Seal(make([]byte, 0, len(b)+seal.Overhead), b, to)
	}
	if hasRoute {
		err = t.write(b, at)
	}

	// Without recent packets from the node, the route may not work. So copies go to the addresses at which the node
	// answered a join, and to its relays. Only sealed packets are copied, because the seal lets the receiver drop duplicates.
	if !heardDirectly && t.sealer != nil {
		for _, also := range t.pool.answersOf(tagOfAddr(to)) {
			if also != at {
				t.write(b, also)
			}
		}
		t.pool.relay(tagOfAddr(to), b)
		err = nil // a relay may deliver it
	}
	return time.Now(), err
}

// write sends a datagram unchanged.
func (t *transport) write(b []byte, at netip.AddrPort) error {
	_, err := t.pool.config.Packets.WriteTo(b, net.UDPAddrFromAddrPort(at))
	if err != nil && t.pool.ctx.Err() != nil {
		return nil
	}
	return err
}

// PacketCh implements memberlist.Transport.
func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packetCh }

// StreamCh implements memberlist.Transport.
func (t *transport) StreamCh() <-chan net.Conn { return t.streamCh }

// DialTimeout implements memberlist.Transport.
func (t *transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return t.DialAddressTimeout(memberlist.Address{Addr: addr}, timeout)
}

// DialAddressTimeout implements memberlist.NodeAwareTransport. The stream closes itself after
// t.timeout.
func (t *transport) DialAddressTimeout(addr memberlist.Address, timeout time.Duration) (net.Conn, error) {
	began := time.Now()
	ctx, cancel := context.WithTimeout(t.pool.ctx, min(timeout, t.timeout))
	defer cancel()

	c, err := t.dialAddress(ctx, addr)
	t.noteRefusal(addr.Name, err)
	if err != nil {
		return nil, err
	}

	s := t.streams.Dialed(t.pool.ctx, c, t.timeout-time.Since(began))
	if s == nil {
		return nil, net.ErrClosed
	}
	s.OnAck = func() { t.pool.answeredOverTCP(addr.Name) }
	return s, nil
}

// Shutdown closes the sockets and all streams, and waits for the transport's goroutines. The context of the Pool
// must have ended.
func (t *transport) Shutdown() error {
	err := errors.Join(t.pool.config.Listener.Close(), t.pool.config.Packets.Close())
	t.streams.CloseAll()
	t.wg.Wait()
	if errors.Is(err, net.ErrClosed) {
		err = nil
	}
	return err
}
