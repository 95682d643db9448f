package membership

import (
	"net"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/scagent/scagent/membership/internal/guard"
	"github.com/scagent/scagent/membership/wake"
)

// expelMargin is added to the last incarnation that the roster has seen when Expel declares a
// process dead. memberlist may know a later incarnation from a push/pull, and it ignores a death
// report for an earlier one.
const expelMargin = 16

// Expel is for scagent's own use. It removes a node from the member list without waiting for the
// failure detector. It is meant for a node that has lost its access to the pool, and so can't
// refute the report of its death. If the node starts again later, it is listed again. Expel does
// nothing unless the Pool is running.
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
