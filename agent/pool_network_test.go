//go:build integration

package agent_test

import (
	"context"
	"log"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/membership"
)

// ownListener opens its sockets with package net, and dials as the default network does.
type ownListener struct{ port.Network }

func (ownListener) Listen(_ context.Context, addr string) (net.Listener, net.PacketConn, error) {
	tcp, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, nil, err
	}

	packets, err := net.ListenPacket("udp", tcp.Addr().String())
	if err != nil {
		tcp.Close()
		return nil, nil, err
	}
	return tcp, packets, nil
}

// The test needs real sockets, because packets in memory have no TTL.
func TestGossipOfOwnListenerReachesOpenPool(t *testing.T) {
	t.Parallel()
	c := agenttest.Loopback(t, 2, func(i int, cfg *agent.Config) {
		if i == 2 {
			cfg.Network = ownListener{cfg.Network}
		}
	})
	c.WaitMembers(t)

	const data = `"new"`
	if err := c.Agent(2).SetData([]byte(data)); err != nil {
		t.Fatal(err)
	}

	hasData := func(m membership.Member) bool { return string(m.Document.Data) == data }
	deadline := time.Now().Add(time.Minute)
	for !slices.ContainsFunc(c.Agent(1).KnownMembers(), hasData) {
		if time.Now().After(deadline) {
			t.Fatal("n1 has not received the data of n2")
		}
		time.Sleep(10 * time.Millisecond)
	}

	// The data would also arrive over TCP, some seconds later.
	if n := c.Agent(1).PortStats().PacketsRefused[port.RefusedHops]; n > 0 {
		t.Errorf("n1 has dropped %d packets of n2 for their TTL", n)
	}
}

// wideListener is on the loopback interface, and claims to listen on all.
type wideListener struct{ *net.TCPListener }

func (l wideListener) Addr() net.Addr {
	return &net.TCPAddr{IP: net.IPv4zero, Port: l.TCPListener.Addr().(*net.TCPAddr).Port}
}

type ownWideListener struct{ ownListener }

func (n ownWideListener) Listen(ctx context.Context, addr string) (net.Listener, net.PacketConn, error) {
	tcp, packets, err := n.ownListener.Listen(ctx, addr)
	if err != nil {
		return nil, nil, err
	}
	return wideListener{tcp.(*net.TCPListener)}, packets, nil
}

func TestOwnListenerWithoutSecretGetsWarning(t *testing.T) {
	t.Parallel()
	var logged strings.Builder

	c := agenttest.Loopback(t, 1, func(_ int, cfg *agent.Config) {
		cfg.Network = ownWideListener{ownListener{cfg.Network}}
		cfg.Advertise = "127.0.0.1"
		cfg.Logger = log.New(&logged, "", 0)
	})
	c.Kill(1)

	if !strings.Contains(logged.String(), "even from outside the LAN") {
		t.Errorf("the log has no warning: %s", &logged)
	}
}
