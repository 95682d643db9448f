package agent_test

import (
	"context"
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
