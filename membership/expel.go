package membership

import (
	"net"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/scagent/scagent/membership/internal/guard"
	"github.com/scagent/scagent/membership/wake"
)

// expelMargin is added to the last incarnation that the roster has seen. memberlist may know a later one from a
// push/pull, and ignores the death of an earlier one.
const expelMargin = 16

// Expel removes a node from the list without waiting for the failure detector. It is for a node that has lost its
// access to the pool, and so cannot refute its death. A later start of the node is listed again.
func (p *Pool) Expel(id string) {
	if !p.running() {
		return
	}

	var deaths [][]byte
	p.changeRoster(func(r *roster) {
		for _, proc := range r.nodes[id] {
			name := guard.Name(id, proc.boot)
			if proc.alive {
				incarnation := max(proc.aliveIncarnation, proc.suspectIncarnation) + expelMargin
				deaths = append(deaths, p.transport.guard.DeadPacket(name, r.self, incarnation))
			}
			r.markRemoved(name, time.Now())
		}
	})

	for _, death := range deaths {
		wake.Put(p.ctx, p.transport.packetCh, &memberlist.Packet{
			Buf:       death,
			From:      net.UDPAddrFromAddrPort(p.transport.self),
			Timestamp: time.Now(),
		})
	}
}
