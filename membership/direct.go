package membership

import (
	"github.com/hashicorp/memberlist"

	"github.com/scagent/scagent/membership/internal/guard"
)

// maxDirectPool is the largest pool in which a node sends its own announcements to every member. Up to this size,
// memberlist passes an announcement on only four times. Among seven to nine members, about one announcement in fifty
// then misses a member, even if no packet is lost. In larger pools memberlist repeats it at least eight times.
const maxDirectPool = 9

// announceDirectly sends a packet to all other members of a small pool, if it announces this process or its
// leave. The census cannot replace this: it needs seconds, and a push/pull turns a missed death into a mere suspicion.
func (p *Pool) announceDirectly(name string, packet []byte) {
	if name != p.roster.self || p.view.numPresent.Load() > maxDirectPool {
		return
	}

	for _, m := range p.Others() {
		to := memberlist.Address{Name: guard.Name(m.ID, m.Boot), Addr: GossipAddr(m.ID).String()}
		p.transport.WriteToAddress(packet, to) // after an error, gossip remains
	}
}
