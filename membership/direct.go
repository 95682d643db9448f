package membership

import (
	"github.com/hashicorp/memberlist"

	"github.com/scagent/scagent/membership/internal/guard"
)

// maxDirectPool is the largest pool in which a node sends its own announcements to every member. Up to this size,
// memberlist passes an announcement on only four times. Among seven to nine members, about one announcement in fifty
// then misses a member, even if no packet is lost. In larger pools memberlist repeats it at least eight times.
const maxDirectPool = 9

// announceDirectly sends a packet straight to every other member of a small pool, if the packet is
// this process's own announcement or the death report for its leave. Comparing censuses can't
// replace this, because that takes seconds, and a push/pull turns a missed death into a mere
// suspicion.
func (p *Pool) announceDirectly(name string, packet []byte) {
	if name != p.roster.self || p.view.numPresent.Load() > maxDirectPool {
		return
	}

	for _, m := range p.Others() {
		to := memberlist.Address{Name: guard.Name(m.ID, m.Boot), Addr: GossipAddr(m.ID).String()}
		p.transport.WriteToAddress(packet, to) // errors are ignored, because gossip carries it too
	}
}
