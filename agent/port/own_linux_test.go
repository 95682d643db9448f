package port_test

import (
	"bytes"
	"context"
	"errors"
	"log"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/port"
)

// ownNetwork opens its sockets with package net, as a program would.
type ownNetwork struct {
	port.Network                                     // dials
	udpAddr      string                              // default: the address of the listener
	wrap         func(net.PacketConn) net.PacketConn // may be nil

	tcp net.Listener // the last one
}

func (n *ownNetwork) Listen(_ context.Context, addr string) (net.Listener, net.PacketConn, error) {
	tcp, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, nil, err
	}
	n.tcp = tcp

	udpAddr := n.udpAddr
	if udpAddr == "" {
		udpAddr = tcp.Addr().String()
	}
	packets, err := net.ListenPacket("udp", udpAddr)
	if err != nil {
		tcp.Close()
		return nil, nil, err
	}

	if n.wrap != nil {
		packets = n.wrap(packets)
	}
	return tcp, packets, nil
}

// plainDialer dials with the default TTL of the system.
type plainDialer struct{ port.Network }

func (plainDialer) Dial(ctx context.Context, addr string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

func TestPacketsOfOwnSocketCountAsDirect(t *testing.T) {
	for _, bind := range []string{"127.0.0.1:0", "[::1]:0"} {
		t.Run(bind, func(t *testing.T) {
			probe, err := net.Listen("tcp", bind)
			if err != nil {
				t.Skip(err)
			}
			probe.Close()

			receiver := open(t, port.Config{Bind: bind, DirectOnly: true})
			sender := open(t, port.Config{Bind: bind, Network: &ownNetwork{Network: port.Machine}})
			if _, err := sender.Packets().WriteTo([]byte("ping"), net.UDPAddrFromAddrPort(receiver.Addr())); err != nil {
				t.Fatal(err)
			}

			packets := receiver.Packets()
			packets.SetReadDeadline(time.Now().Add(10 * time.Second))
			if _, _, err := packets.ReadFrom(make([]byte, 16)); err != nil {
				t.Errorf("ReadFrom = %v, want the packet; stats: %+v", err, receiver.Stats())
			}
		})
	}
}

func TestOwnSocketsThatCannotWorkAreRejected(t *testing.T) {
	closeUDP := func(c net.PacketConn) net.PacketConn {
		c.Close()
		return nil
	}

	for name, c := range map[string]struct {
		network *ownNetwork
		want    string
	}{
		"two ports": {&ownNetwork{udpAddr: "127.0.0.1:0"}, "open the UDP socket at the listener's address"},
		"no UDP":    {&ownNetwork{wrap: closeUDP}, "both a TCP listener and a UDP socket"},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := port.Open(t.Context(), port.Config{Bind: "127.0.0.1:0", Network: c.network})
			if err == nil {
				p.Close()
				t.Fatalf("Open succeeds, want an error with %q", c.want)
			}
			if !strings.Contains(err.Error(), c.want) {
				t.Errorf("Open = %v, want an error with %q", err, c.want)
			}

			if err := c.network.tcp.Close(); !errors.Is(err, net.ErrClosed) {
				t.Errorf("Close of the listener = %v, want that Open has closed it", err)
			}
		})
	}
}

func TestTTLThatCannotBeSetIsLoggedOnce(t *testing.T) {
	hideSocket := func(c net.PacketConn) net.PacketConn { return struct{ net.PacketConn }{c} }

	for name, c := range map[string]struct {
		network  *ownNetwork
		warnings int
	}{
		"own listener":   {&ownNetwork{Network: port.Machine}, 0},
		"own dialer":     {&ownNetwork{Network: plainDialer{}}, 1},
		"wrapped socket": {&ownNetwork{Network: port.Machine, wrap: hideSocket}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			var logged bytes.Buffer
			p := open(t, port.Config{Bind: "127.0.0.1:0", Network: c.network, Logger: log.New(&logged, "", 0)})
			dial(t, p, "GET")
			dial(t, p, "GET")
			p.Close()

			if got := strings.Count(logged.String(), "Config.Network"); got != c.warnings {
				t.Errorf("%d warnings, want %d:\n%s", got, c.warnings, &logged)
			}
		})
	}
}
