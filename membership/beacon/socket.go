package beacon

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
)

// sendTTL is the TTL or hop limit of sent datagrams. A received one with a lower value has passed a router.
const sendTTL = 255

// socket sends to and receives from one group on one interface.
type socket struct {
	key    socketKey // constant
	conn   net.PacketConn
	out4   net.PacketConn   // used instead of conn for sending; nil for IPv6
	v4     *ipv4.PacketConn // exactly one of v4 and v6 is set
	v6     *ipv6.PacketConn
	group  *net.UDPAddr // constant
	broken atomic.Bool  // reading failed or the socket was closed
}

// openSocket opens a socket for k and joins the group of its address family.
func openSocket(k socketKey, port uint16) (*socket, error) {
	ip, zone := Group4, ""
	if k.src.Is6() {
		ip, zone = Group6, k.name
	}
	group := net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip.WithZone(zone), port))

	conn, err := listenGroup(k, group)
	if err != nil {
		return nil, err
	}

	s := &socket{key: k, conn: conn, group: group}
	if err := s.join(); err != nil {
		conn.Close()
		return nil, err
	}

	if k.src.Is4() {
		if s.out4, err = openSender4(k); err != nil {
			conn.Close()
			return nil, fmt.Errorf("open a socket to send from %v: %w", k.src, err)
		}
	}
	return s, nil
}

// openSender4 opens a socket that sends IPv4 multicast from k's address. A socket that is bound to
// the group can't do that on macOS, which uses the bound address as the source and fails with
// EADDRNOTAVAIL.
//
// The socket gets a random port, because on the group's port it would steal datagrams from the
// gossip socket.
func openSender4(k socketKey) (net.PacketConn, error) {
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: k.src.AsSlice()})
	if err != nil {
		return nil, err
	}
	_ = conn.SetReadBuffer(1) // nothing reads it

	options := ipv4.NewPacketConn(conn)
	err = cmp.Or(
		options.SetMulticastInterface(&net.Interface{Index: k.index, Name: k.name}),
		options.SetMulticastTTL(sendTTL),
		options.SetMulticastLoopback(true),
	)
	if err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

func (s *socket) close() {
	s.conn.Close()
	if s.out4 != nil {
		s.out4.Close()
	}
}

// join joins the group and sets socket options. Windows does not support control messages; the TTL of received
// datagrams is then unknown.
func (s *socket) join() error {
	ifi := &net.Interface{Index: s.key.index, Name: s.key.name}

	var err error
	if s.key.src.Is4() {
		s.v4 = ipv4.NewPacketConn(s.conn)
		_ = s.v4.SetControlMessage(ipv4.FlagTTL|ipv4.FlagInterface, true)
		err = s.v4.JoinGroup(ifi, s.group)
	} else {
		s.v6 = ipv6.NewPacketConn(s.conn)
		_ = s.v6.SetControlMessage(ipv6.FlagHopLimit|ipv6.FlagInterface, true)
		err = cmp.Or(
			s.v6.SetMulticastHopLimit(sendTTL),
			s.v6.JoinGroup(ifi, s.group),
			s.v6.SetMulticastInterface(ifi),
			s.v6.SetMulticastLoopback(true),
		)
	}

	if err != nil {
		return fmt.Errorf("join %v from %v: %w", s.group, s.key.src, err)
	}
	return nil
}

// send sends b to the group.
func (s *socket) send(b []byte) error {
	if err := cmp.Or(s.out4, s.conn).SetWriteDeadline(time.Now().Add(sendTimeout)); err != nil {
		return err
	}

	var err error
	if s.out4 != nil {
		_, err = s.out4.WriteTo(b, s.group)
	} else {
		_, err = s.v6.WriteTo(b, &ipv6.ControlMessage{Src: s.key.src.AsSlice(), IfIndex: s.key.index}, s.group)
	}
	return err
}

// receive waits for a datagram. from is invalid if the datagram must be ignored because it arrived through an interface
// with its own socket. ttl is 0 if unknown.
func (s *socket) receive(b []byte) (n int, from netip.Addr, ttl int, err error) {
	var src net.Addr
	index := 0
	if s.v4 != nil {
		var cm *ipv4.ControlMessage
		n, cm, src, err = s.v4.ReadFrom(b)
		if cm != nil {
			ttl, index = cm.TTL, cm.IfIndex
		}
	} else {
		var cm *ipv6.ControlMessage
		n, cm, src, err = s.v6.ReadFrom(b)
		if cm != nil {
			ttl, index = cm.HopLimit, cm.IfIndex
		}
	}

	ownInterface := index == 0 || index == s.key.index
	if u, ok := src.(*net.UDPAddr); ok && err == nil && ownInterface {
		from = u.AddrPort().Addr().Unmap()
	}
	return n, from, ttl, err
}
