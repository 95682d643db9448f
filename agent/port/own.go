package port

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
)

// A custom Network may return real sockets, for example from net.Listen. These send with the
// system's default TTL. Nodes with Config.DirectOnly would conclude that a router has lowered the
// TTL, and drop the traffic.

// openSockets opens the sockets of Config.Network at addr, and prepares them for gossip.
func (c *Config) openSockets(ctx context.Context, addr string) (net.Listener, net.PacketConn, error) {
	tcp, packets, err := c.Network.Listen(ctx, addr)
	if err != nil || c.Network == Machine {
		return tcp, packets, err
	}

	if err := c.adopt(tcp, packets); err != nil {
		if tcp != nil {
			tcp.Close()
		}
		if packets != nil {
			packets.Close()
		}
		return nil, nil, err
	}
	return tcp, packets, nil
}

// adopt checks the sockets of a Network other than Machine, and makes them send packets with the full TTL.
func (c *Config) adopt(tcp net.Listener, packets net.PacketConn) error {
	if tcp == nil || packets == nil {
		return errors.New("Config.Network must return both a TCP listener and a UDP socket")
	}

	// A node announces only one port, so probes would never reach a UDP socket on a different one.
	tcpAddr := addrPortOf(tcp.Addr())
	udpAddr := addrPortOf(packets.LocalAddr())
	if udpAddr.IsValid() && udpAddr.Port() != tcpAddr.Port() {
		return fmt.Errorf("Config.Network opened TCP port %d but UDP port %d; hint: open the UDP socket at the listener's address",
			tcpAddr.Port(), udpAddr.Port())
	}

	socket, ok := packets.(syscall.Conn)
	if !ok {
		// If the listener is a real socket, this must be a wrapped real socket, not an in-memory
		// one.
		if _, isOfSystem := tcp.(syscall.Conn); isOfSystem && !c.hasSecret() {
			c.log().Warn("port: the UDP socket of Config.Network has no SyscallConn method, so hosts without a secret may drop its packets; " +
				"add the method, or use a secret")
		}
		return nil
	}

	raw, err := socket.SyscallConn()
	if err != nil {
		return err
	}

	network := "udp4"
	if udpAddr.Addr().Unmap().Is6() {
		network = "udp6"
	}

	options := setHops
	if udpAddr.Addr().IsUnspecified() { // the beacon needs that port too
		options = sharedPacketOptions
	}
	return control(options)(network, udpAddr.String(), raw)
}

// IsOfSystem reports whether the TCP listener is an operating system socket, rather than one from
// an in-memory network or a library.
func (p *Port) IsOfSystem() bool {
	_, isOfSystem := p.tcp.(syscall.Conn)
	return isOfSystem
}

// checkDialed warns once if Config.Network dials with a TTL other than 255. The Port can't correct
// the TTL afterwards, because the receiver checks a connection's first packet.
func (p *Port) checkDialed(c net.Conn) {
	if p.config.Network == Machine || p.config.hasSecret() {
		return
	}

	hops, known := sendingHops(c)
	if !known || hops == fullHops {
		return
	}

	p.lowHops.Do(func() {
		p.config.log().Warn("port: Config.Network dials with a TTL below 255, so hosts without a secret may refuse its connections; "+
			"dial with the Network of DefaultConfig, or use a secret", "ttl", hops)
	})
}
