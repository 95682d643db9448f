package membership

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/scagent/scagent/membership/internal/guard"
)

// delegate implements memberlist's callbacks. memberlist holds its lock during most of them, so those
// hold Pool.mu only briefly, do not block and do not call memberlist.
type delegate struct{ pool *Pool }

// NodeMeta returns this node's metadata for an announcement.
func (d *delegate) NodeMeta(int) []byte {
	about := d.pool.local.about.Load()
	announced := about.figures()
	d.pool.local.announced.Store(&announced)
	return about.encode()
}

// NotifyMsg receives a user message.
func (d *delegate) NotifyMsg(b []byte) { d.pool.mail.receive(b) }

// GetBroadcasts returns the user messages that fit into a gossip packet. If a round of gossip has
// nothing to send, it blocks until there may be news (see lull.go). memberlist holds no lock during
// this call.
func (d *delegate) GetBroadcasts(overhead, limit int) [][]byte {
	msgs := d.pool.mail.queue.GetBroadcasts(overhead, limit)
	for _, m := range msgs {
		limit -= overhead + len(m)
	}
	msgs = append(msgs, d.pool.mail.latest.GetBroadcasts(overhead, limit)...)

	isEmptyRound := len(msgs) == 0 && limit == d.pool.lull.emptyBytes // the limit is lower when called for a probe or an ack
	if isEmptyRound {
		d.pool.lull.awaitNews(d.pool.ctx)
	}
	return msgs
}

// LocalState returns the user state of a push/pull: the removed processes.
func (d *delegate) LocalState(bool) []byte {
	d.pool.mu.Lock()
	defer d.pool.mu.Unlock()
	return encodeRemoved(d.pool.roster.removed())
}

// MergeRemoteState handles another node's LocalState.
func (d *delegate) MergeRemoteState(b []byte, _ bool) {
	if len(b) == 0 {
		return
	}

	names, ok := decodeRemoved(b)
	if !ok {
		d.pool.counters.Add(guard.ReasonStreamForm)
		return
	}
	d.pool.mergeRemoved(names)
}

// NotifyAlive validates a member. If it returns an error, memberlist ignores the announcement.
func (d *delegate) NotifyAlive(n *memberlist.Node) error {
	p := d.pool
	p.lull.end()

	if n.Name == p.roster.self { // self never changes, so this needs no lock
		return nil // memberlist itself refutes false claims about this node
	}

	m, err := decodeMeta(n.Meta)
	if err != nil {
		p.counters.Add(guard.ReasonMeta)
		return err
	}

	if guard.AddrPort(n.Addr, n.Port) != GossipAddr(n.Name[:guard.IDChars]) {
		return p.reject(guard.ReasonAddress)
	}
	if _, err := p.usableEndpoints(m.endpoints); err != nil {
		p.counters.Add(guard.ReasonAddress)
		return err
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	proc := p.roster.find(n.Name)
	isNew := proc == nil || !proc.alive
	if isNew && p.roster.numAlive >= MaxMembers-1 {
		return p.reject(guard.ReasonFull)
	}
	return nil
}

// reject counts a rejection and returns it.
func (p *Pool) reject(r guard.Reason) error {
	p.counters.Add(r)
	return r
}

// checkAddr returns an error if this node must not use a member's address.
func (p *Pool) checkAddr(at netip.AddrPort) error {
	if err := checkHostAddr(at); err != nil {
		return err
	}
	if own := p.ownEndpoints()[0]; at.Addr().IsLoopback() && !own.Addr().IsLoopback() {
		return fmt.Errorf("it's a loopback address, but this host is at %v", own.Addr())
	}
	if p.config.Allow != nil {
		return p.config.Allow(at.Addr())
	}
	return nil
}

// NotifyConflict counts announcements of a known process with another address.
func (d *delegate) NotifyConflict(_, _ *memberlist.Node) { d.pool.counters.Add(guard.ReasonConflict) }

// NotifyJoin handles a member that joined or came back.
func (d *delegate) NotifyJoin(n *memberlist.Node) {
	m, err := decodeMeta(n.Meta)
	if err != nil {
		return // NotifyAlive has validated other members, so this is our own metadata
	}

	d.pool.tally.put(n.Name, m)
	if _, known := d.pool.processOf(n.Name); !known {
		d.pool.surge.add(n.Name, d.pool.overload.recent())
	}
	d.pool.changeRoster(func(r *roster) { r.markAlive(n.Name, m, time.Now()) })
	d.pool.memberJoined.Send()
}

// NotifyUpdate handles changed metadata of a member.
func (d *delegate) NotifyUpdate(n *memberlist.Node) {
	m, err := decodeMeta(n.Meta)
	if err != nil {
		return
	}

	d.pool.tally.put(n.Name, m)
	d.pool.surge.release(n.Name)
	d.pool.changeRoster(func(r *roster) {
		if old := r.find(n.Name); old != nil && !slices.Equal(old.meta.endpoints, m.endpoints) {
			d.pool.transport.sources.Forget(TagOf(n.Name[:guard.IDChars]))
		}
		r.update(n.Name, m)
	})
}

// NotifyLeave handles the death of a member, whether it left or failed.
func (d *delegate) NotifyLeave(n *memberlist.Node) {
	d.pool.lull.end()
	d.pool.tally.remove(n.Name)
	d.pool.surge.release(n.Name)
	d.pool.changeRoster(func(r *roster) { r.markDead(n.Name, time.Now()) })
	if d.pool.numAlive() == 0 {
		d.pool.trySeeds.Send()
	}
}

// observe records a state change that the guard has seen in gossip traffic, because memberlist has
// no callbacks for suspicions. k is either a suspicion that memberlist has accepted, or an
// announcement of a live process that it is about to read or is passing on. For a suspicion, from
// is the suspecting process.
func (p *Pool) observe(k guard.MessageType, name, from string, incarnation uint32) {
	if k == guard.MsgSuspect && from == p.roster.self {
		if refused := p.transport.takeRefusal(name); refused {
			p.reportDead(name, incarnation)
		}
	}

	p.changeRoster(func(r *roster) {
		if k == guard.MsgSuspect {
			r.markSuspect(name, incarnation)
		} else {
			r.clearSuspicion(name, incarnation)
		}
	})
}

// bestEndpoint returns the endpoint that this node tries first.
func (p *Pool) bestEndpoint(m *meta) netip.AddrPort {
	if list, _ := p.usableEndpoints(m.endpoints); len(list) > 0 {
		return list[0]
	}
	return m.endpoints[0]
}
