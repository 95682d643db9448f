package memnet

import (
	"bytes"
	"fmt"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"
)

const (
	// MaxPacketBytes is the largest packet, as over UDP on IPv4.
	MaxPacketBytes = 65507

	// QueuePackets is the number of packets that a socket holds, including those on their way to
	// it. Further ones are dropped and counted.
	QueuePackets = 1024
)

// packetConn is a UDP socket.
type packetConn struct {
	host  *Host          // constant
	bound netip.AddrPort // constant

	mu       *sync.Mutex // that of the Network; guards the fields below
	incoming line[packet]
	queue    []packet  // arrived, not read
	readable sync.Cond // queue, closed or deadline has changed
	deadline deadline  // of ReadFrom
	dropped  uint64
	closed   bool
}

type packet struct {
	data []byte
	from netip.AddrPort
}

func newPacketConn(h *Host, bound netip.AddrPort) *packetConn {
	p := &packetConn{mu: &h.network.mu, host: h, bound: bound}
	p.incoming = line[packet]{mu: p.mu, deliver: p.arrive}
	p.readable.L = p.mu
	p.deadline.cond = &p.readable
	return p
}

func (p *packetConn) opError(op string, to net.Addr, err error) error {
	return &net.OpError{Op: op, Net: "udp", Source: p.LocalAddr(), Addr: to, Err: err}
}

// WriteTo sends b, and never waits. It returns no error if the packet is lost.
func (p *packetConn) WriteTo(b []byte, addr net.Addr) (int, error) {
	to, err := addrPort(addr)
	if err == nil && len(b) > MaxPacketBytes {
		err = os.NewSyscallError("sendto", syscall.EMSGSIZE)
	}
	if err != nil {
		return 0, p.opError("write", addr, err)
	}
	n, from := p.host.network, p.host.machine
	n.mu.Lock()
	defer n.mu.Unlock()
	if p.closed {
		return 0, p.opError("write", addr, net.ErrClosed)
	}
	if from.firewall != nil {
		from.firewall[to.Addr()] = true
	}
	if to.Addr() != from.addr {
		from.traffic.Sent.addPacket(len(b))
	}
	if m := n.machines[to.Addr()]; m != nil && !n.dropsLocked(from, m) {
		lanes := n.lanesLocked(from, m)
		if target := m.udp[to.Port()]; target != nil && !congested(lanes) {
			delay := occupy(lanes, len(b)) + n.delayLocked(from, m)
			target.receiveLocked(packet{bytes.Clone(b), netip.AddrPortFrom(from.addr, p.bound.Port())}, delay)
		}
	}
	return len(b), nil
}

// receiveLocked puts a packet on its way to this socket.
func (p *packetConn) receiveLocked(sent packet, delay time.Duration) {
	if len(p.queue)+len(p.incoming.items) >= QueuePackets {
		p.dropped++
		return
	}
	p.incoming.put(sent, delay)
}

func (p *packetConn) arrive(sent packet) {
	if p.closed {
		return
	}

	if m := p.host.machine; sent.from.Addr() != m.addr {
		m.traffic.Received.addPacket(len(sent.data))
	}
	p.queue = append(p.queue, sent)
	p.readable.Signal()
}

// ReadFrom waits for a packet. The part that does not fit into b is lost.
func (p *packetConn) ReadFrom(b []byte) (int, net.Addr, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for {
		switch {
		case p.closed:
			return 0, nil, p.opError("read", nil, net.ErrClosed)
		case p.deadline.passed():
			return 0, nil, p.opError("read", nil, os.ErrDeadlineExceeded)
		case len(p.queue) > 0:
			first := p.queue[0]
			p.queue[0] = packet{} // for the garbage collector
			p.queue = p.queue[1:]
			return copy(b, first.data), net.UDPAddrFromAddrPort(first.from), nil
		}
		p.readable.Wait()
	}
}

// Dropped returns how many packets were lost because the queue was full.
func (p *packetConn) Dropped() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.dropped
}

// Close frees the port.
func (p *packetConn) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return p.opError("close", nil, net.ErrClosed)
	}
	p.closeLocked()
	return nil
}

func (p *packetConn) closeLocked() {
	p.closed = true
	p.queue = nil
	p.incoming.clear()
	p.deadline.stop()
	p.readable.Broadcast()
	delete(p.host.machine.udp, p.bound.Port())
}

func (p *packetConn) LocalAddr() net.Addr { return net.UDPAddrFromAddrPort(p.bound) }

func (p *packetConn) SetDeadline(t time.Time) error { return p.SetReadDeadline(t) }

// SetReadDeadline sets when ReadFrom returns os.ErrDeadlineExceeded; zero is never.
func (p *packetConn) SetReadDeadline(t time.Time) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return p.opError("set", nil, net.ErrClosed)
	}
	p.deadline.set(t)
	return nil
}

// SetWriteDeadline does nothing: WriteTo never waits.
func (p *packetConn) SetWriteDeadline(time.Time) error { return nil }

// addrPort converts an address of any type.
func addrPort(addr net.Addr) (netip.AddrPort, error) {
	var to netip.AddrPort
	if u, ok := addr.(*net.UDPAddr); ok {
		to = u.AddrPort()
	} else {
		var err error
		if to, err = netip.ParseAddrPort(addr.String()); err != nil {
			return to, fmt.Errorf("address %q: want ip:port", addr)
		}
	}
	return netip.AddrPortFrom(to.Addr().Unmap(), to.Port()), nil
}
