package membership

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/scagent/scagent/membership/internal/guard"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/exec/errno"
)

// memberlist gives a suspect some seconds to refute the suspicion, because a busy process or a lossy
// network can also cause a missing ack. A refused TCP connection, however, proves that the process is
// gone, for example after kill -9: its host answers, but no process listens at the address. memberlist's
// TCP probe ignores this. The suspecting node therefore reports the process dead at once.

// refusedDialTTL is how long a refused connection is remembered as evidence for a later suspicion.
// It covers memberlist's probe interval, which grows up to 8 times while this node's own host is
// slow.
const refusedDialTTL = 10 * time.Second

// noteRefusal records whether a process refused a connection.
func (t *transport) noteRefusal(name string, err error) {
	if errno.Is(err, syscall.ECONNREFUSED) {
		t.refused.Put(name, struct{}{})
		t.pool.checkSuspect(name)
	} else {
		t.refused.Forget(name)
	}
}

// checkSuspect reports a process dead if it is already under suspicion and fails one more check.
// This is needed because memberlist doesn't always gossip a second suspicion of the same process,
// and this node learns of its own suspicions only by seeing them gossiped.
func (p *Pool) checkSuspect(name string) {
	proc, known := p.processOf(name)
	if !known || proc.status() != Suspect {
		return
	}

	p.spawn(func() {
		id, _, _ := guard.SplitName(name)
		if gone := p.isDead(name, GossipAddr(id)); gone {
			p.reportDead(name, proc.suspectIncarnation)
		}
	})
}

// takeRefusal reports whether a process refused the last connection, and forgets that.
func (t *transport) takeRefusal(name string) bool {
	_, refused := t.refused.Get(name, refusedDialTTL)
	t.refused.Forget(name)
	return refused
}

// reportDead tells memberlist that a process is dead. It does not block, because it may run while
// memberlist sends a packet.
func (p *Pool) reportDead(name string, incarnation uint32) {
	packet := &memberlist.Packet{
		Buf:       p.transport.guard.DeadPacket(name, p.roster.self, incarnation),
		Timestamp: time.Now(),
		From:      net.UDPAddrFromAddrPort(p.transport.self),
	}

	p.spawn(func() {
		p.log.Info("membership: unresponsive member refuses connections, marking it failed", quoted("node", name))
		if wake.Put(p.ctx, p.transport.packetCh, packet) {
			p.probeOthers()
		}
	})
}

// staleReportTime is how long a process that is reachable again may still be gossiping the false
// deaths that it detected while it was cut off.
const staleReportTime = 30 * time.Second

// wasCutOff reports whether a process is suspect or failed, or has just returned. While it was cut
// off, it will have found healthy members dead. The guard therefore turns its death reports into
// suspicions, which healthy members refute before anybody lists them as failed.
func (p *Pool) wasCutOff(name string) bool {
	proc, known := p.processOf(name)
	return known && (proc.status() != Alive || time.Since(proc.returnedAt) < staleReportTime)
}

// firstIncarnation is the incarnation with which memberlist starts a process.
const firstIncarnation = 1

// probeBatch is the number of members that probeOthers probes at once.
const probeBatch = 8

// probeOthers probes random members after a crash, and continues while it finds further dead ones. If most
// of a pool crashes at once, memberlist's own probes take minutes to detect all of them.
func (p *Pool) probeOthers() {
	if !p.probing.CompareAndSwap(false, true) {
		return
	}
	defer p.probing.Store(false)

	seen := map[string]bool{}
	for {
		others := slices.DeleteFunc(p.Others(), func(m *Member) bool { return seen[m.ID] })

		var wg sync.WaitGroup
		var dead atomic.Int32
		for _, m := range others[:min(len(others), probeBatch)] {
			seen[m.ID] = true
			wg.Go(func() {
				name := guard.Name(m.ID, m.Boot)
				if gone := p.isDead(name, GossipAddr(m.ID)); gone {
					dead.Add(1)
					proc, _ := p.processOf(name)
					p.reportDead(name, max(proc.aliveIncarnation, firstIncarnation))
				}
			})
		}
		wg.Wait()

		if dead.Load() == 0 || p.ctx.Err() != nil {
			return
		}
	}
}

// isDead reports whether a process does not answer a ping and its host refuses a connection.
func (p *Pool) isDead(name string, at netip.AddrPort) bool {
	if _, err := p.list.Ping(name, net.UDPAddrFromAddrPort(at)); err == nil {
		return false
	}

	ctx, cancel := context.WithTimeout(p.ctx, time.Second)
	defer cancel()
	c, err := p.transport.dialAddress(ctx, memberlist.Address{Name: name, Addr: at.String()})
	if err == nil {
		c.Close()
	}
	return errno.Is(err, syscall.ECONNREFUSED)
}
