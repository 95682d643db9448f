//go:build integration

package scenarios

import (
	"bytes"
	"context"
	"log"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/test/harness/beacontest"
	"github.com/scagent/scagent/test/harness/suite"
)

// dialCounter is a host that counts the connections that it opens.
type dialCounter struct {
	port.Network
	dials atomic.Int32
}

func (h *dialCounter) Dial(ctx context.Context, addr string) (net.Conn, error) {
	h.dials.Add(1)
	return h.Network.Dial(ctx, addr)
}

func TestCommonStartByMulticastOpensFewConnections(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		count := suite.Size(24, 100)
		group := beacontest.New()
		var hosts []*dialCounter
		c := agenttest.New(t, 0, func(_ int, cfg *agent.Config) {
			h := &dialCounter{Network: cfg.Network}
			hosts = append(hosts, h)
			cfg.Network = h
			cfg.Join = nil
			cfg.Multicast = true
			cfg.BeaconNetwork = group
		})
		c.Delay(time.Millisecond)

		began := time.Now()
		for range count {
			c.Add(t)
		}
		c.WaitMembers(t)
		took := time.Since(began)
		time.Sleep(10 * time.Second)

		var dials []int32
		for _, h := range hosts {
			dials = append(dials, h.dials.Load())
		}
		slices.Sort(dials)
		t.Logf("complete after %v; connections: %v", took, dials)
		if median := dials[count/2]; median > 10 {
			t.Errorf("a host opens %d connections, want at most 10", median)
		}
	})
}

func TestMembersDoNotDialNodeThatHasJoinedAndLeft(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const members = 12
		group := beacontest.New()
		var strangers atomic.Int32
		c := agenttest.New(t, members, func(_ int, cfg *agent.Config) {
			cfg.Join = nil
			cfg.Multicast = true
			cfg.BeaconNetwork = group
			cfg.Logger = log.New(lineCounter{"can't join a host that announced itself", &strangers}, "", 0)
		})
		c.WaitMembers(t)
		time.Sleep(20 * time.Second)

		visitor := c.Agent(c.Add(t))
		c.WaitMembers(t)
		if err := visitor.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		visitor.Close()
		time.Sleep(10 * time.Second)

		// A member may have begun its join just before the leave.
		if got := strangers.Load(); got > 2 {
			t.Errorf("%d members failed to join a node that had left", got)
		}
	})
}

// lineCounter counts the lines of a log that contain a text.
type lineCounter struct {
	text  string
	count *atomic.Int32
}

func (c lineCounter) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte(c.text)) {
		c.count.Add(1)
	}
	return len(line), nil
}
