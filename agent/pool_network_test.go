//go:build integration

package agent_test

import (
	"context"
	"net"
	"slices"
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
		cfg.Open = true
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

func TestOwnListenerGetsDefaultSecret(t *testing.T) {
	t.Parallel()
	cfg := alone()
	cfg.Network = ownListener{cfg.Network}

	a, err := agent.New(cfg)
	if err == nil {
		err = a.Start(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()

	if posture := a.Info().Posture; posture != "secured" {
		t.Errorf("the agent is %s", posture)
	}
}
