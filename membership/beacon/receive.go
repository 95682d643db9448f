package beacon

import (
	"net/netip"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
	"golang.org/x/time/rate"

	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks/observe/logs"
)

// Limits on how often received announcements cause a call of OnStranger, and on what is remembered
// about their senders.
const (
	strangersPerSecond = 20          // calls of OnStranger, for all nodes together
	maxRemembered      = 4096        // nodes whose last announcement is remembered
	nodeTTL            = time.Minute // how long a node's last announcement is remembered
	reportInterval     = time.Second // between reports of the same node
)

// recheckInterval is how often a delayed report checks whether the node has joined. It is shorter than the time for
// which a pool remembers a member that left.
const recheckInterval = 30 * time.Second

// receiver handles received datagrams. It belongs to the goroutine of Beacon.run.
type receiver struct {
	b        *Beacon
	onLink   func(netip.Addr) bool
	nodes    *simplelru.LRU[string, *lastAnnouncement] // by node id; replays of forgotten ones are not detected
	limit    *rate.Limiter                             // for reports
	maps     *rate.Limiter                             // for maps that are decoded
	conflict bool                                      // a warning about a duplicate id has been logged
}

// lastAnnouncement is the state of a node as of its newest accepted announcement.
type lastAnnouncement struct {
	boot     string
	seq      uint64
	at       time.Time
	reported time.Time // last report to OnStranger, which may be pending
	strange  time.Time // when it was first heard while not in the pool; zero if it is a member
}

// supersedes reports whether a is a replay, because l is at least as new and hasn't expired.
func (l *lastAnnouncement) supersedes(a *announcement, now time.Time) bool {
	if now.Sub(l.at) >= nodeTTL {
		return false
	}
	return membership.OlderBoot(a.boot, l.boot) || a.boot == l.boot && a.seq <= l.seq
}

// isOverdue reports whether a node has been heard for strangerPatience without joining the pool,
// while this member's pending report of it is still more than strangerPatience away.
func (l *lastAnnouncement) isOverdue(now time.Time) bool {
	return !l.strange.IsZero() && now.Sub(l.strange) >= strangerPatience && l.reported.Sub(now) > strangerPatience
}

func newReceiver(b *Beacon, onLink func(netip.Addr) bool) *receiver {
	nodes, _ := simplelru.NewLRU[string, *lastAnnouncement](maxRemembered, nil) // fails only without a size
	return &receiver{
		b:      b,
		onLink: onLink,
		nodes:  nodes,
		limit:  rate.NewLimiter(strangersPerSecond, strangersPerSecond),
		maps:   rate.NewLimiter(mapsPerSecond, mapsPerSecond),
	}
}

// outcome is the effect of a datagram on this node's own announcements.
type outcome int

const (
	ignored            outcome = iota
	fromMember                 // another member has announced itself, so this node can stay silent
	helloFromMember            // a member may not know that this node is in its pool
	helloFromStranger          // a node searches for a pool
	helloFromNeighbour         // a node with another secret has just started
	fromMapReader              // an sc-discovery host reads maps of services
)

// receive handles a datagram.
func (r *receiver) receive(p Packet) outcome {
	b := r.b
	b.count(&b.stats.Received)

	if isInviter(p.Data) {
		return ignored
	}

	trusted := b.codec.sealed()
	p.From = p.From.Unmap()
	if !trusted && isMap(p.Data) {
		return r.receiveMap(p)
	}
	routed := p.TTL != 0 && p.TTL != sendTTL
	if routed || !trusted && !r.onLinkAddr(p.From) {
		return b.drop(&b.stats.OffLink)
	}

	a, err := b.codec.decode(p.Data)
	if err != nil {
		return b.reject(p, err)
	}
	if a.node == b.cfg.Node {
		r.receiveOwnID(&a, p.From)
		return ignored
	}

	addr, ok := r.joinAddr(a.addr, p, trusted)
	if !ok {
		return b.drop(&b.stats.NoAddress)
	}

	return r.receiveOther(&a, p.From, addr)
}

// receiveOther handles a valid announcement of another node, which can be joined at addr.
func (r *receiver) receiveOther(a *announcement, from netip.Addr, addr netip.AddrPort) outcome {
	b := r.b
	now := time.Now()

	l, _ := r.nodes.Get(a.node)
	if l != nil && l.supersedes(a, now) {
		return b.drop(&b.stats.Replayed)
	}

	known := b.cfg.Known(a.node)
	if !known {
		b.addSighting(Sighting{Kind: Stranger, From: from, Node: a.node, Name: a.name, Addr: addr}, nil)
	}

	overdue := l != nil && l.isOverdue(now)
	report := !known && (l == nil || overdue || now.Sub(l.reported) >= reportInterval)
	if report && !r.limit.AllowN(now, 1) {
		return b.drop(&b.stats.Limited)
	}

	if l == nil {
		l = new(lastAnnouncement)
		r.nodes.Add(a.node, l)
	}
	l.boot = a.boot
	l.seq = a.seq
	l.at = now

	if known {
		l.strange = time.Time{}
	} else if l.strange.IsZero() {
		l.strange = now
	}

	if report {
		delay := reportDelay(b.cfg.Members(), now.Sub(l.strange))
		l.reported = now.Add(delay)
		r.reportLater(Heard{Node: a.node, Name: a.name, Addr: addr}, a.boot, delay)
	}

	switch {
	case known && a.hello:
		return helloFromMember
	case known:
		return fromMember
	case a.hello:
		return helloFromStranger
	}
	return ignored
}

// drop counts a dropped datagram.
func (b *Beacon) drop(n *uint64) outcome {
	b.count(n)
	return ignored
}

// receiveMap handles a map of services. sc-discovery sends maps with TTL 1, so only the source address shows whether
// a map comes from the link.
func (r *receiver) receiveMap(p Packet) outcome {
	b := r.b
	if !r.onLinkAddr(p.From) {
		return b.drop(&b.stats.OffLink)
	}
	if !r.maps.Allow() {
		return b.drop(&b.stats.Limited)
	}

	all, external, err := decodeMap(p.Data)
	if err != nil {
		return b.drop(&b.stats.Malformed)
	}
	if !external {
		return ignored
	}

	if !b.updateExternals(all, p.From) {
		b.count(&b.stats.Limited)
	}
	return fromMapReader
}

// onLinkAddr reports whether an address is on the link.
func (r *receiver) onLinkAddr(ip netip.Addr) bool {
	return ip.Is6() && ip.IsLinkLocalUnicast() || r.onLink(ip.WithZone(""))
}

// receiveOwnID handles an announcement with this node's id. It is either this node's own
// announcement, looped back or from an earlier start, or comes from another node that uses the same
// id.
func (r *receiver) receiveOwnID(a *announcement, from netip.Addr) {
	if !membership.OlderBoot(r.b.cfg.Boot, a.boot) {
		if !from.IsLoopback() {
			r.b.count(&r.b.stats.Echoed)
		}
		return
	}

	r.b.count(&r.b.stats.Conflicts)
	if !r.conflict {
		r.conflict = true
		r.b.cfg.log().Warn("beacon: another agent is using this agent's ID; was a state directory copied?",
			"node", a.node, logs.Quoted("name", a.name), "from", from)
	}
}

// joinAddr returns the address at which a node that advertises addr can be joined from here: its source address, or an
// address on the link. If the announcement is authenticated, any address is accepted.
func (r *receiver) joinAddr(addr netip.AddrPort, p Packet, trusted bool) (netip.AddrPort, bool) {
	ip := addr.Addr()
	source := netip.AddrPortFrom(p.From, addr.Port())

	switch {
	case ip == p.From.WithZone(""):
		return source, true
	case ip.IsLoopback():
		return addr, p.Local
	case ip.Is6() && ip.IsLinkLocalUnicast(): // ambiguous without the zone; use the source
	case trusted || r.onLink(ip):
		return addr, true
	}
	return source, ip.Is4() == p.From.Is4()
}

// reportLater reports h to OnStranger after a delay, unless the node has joined in the meantime.
// That includes a node that joined and has already left again, as a scagent command on a host
// without an agent does.
func (r *receiver) reportLater(h Heard, boot string, delay time.Duration) {
	if delay == 0 {
		r.report(h)
		return
	}

	step := min(delay, recheckInterval)
	time.AfterFunc(step, func() {
		if r.b.ctx.Err() == nil && !r.hasJoined(h.Node, boot) {
			r.reportLater(h, boot, delay-step)
		}
	})
}

// hasJoined reports whether a process is a member, or has recently been one.
func (r *receiver) hasJoined(node, boot string) bool {
	cfg := &r.b.cfg
	return cfg.Known(node) || cfg.Left != nil && cfg.Left(node, boot)
}

// report calls OnStranger, unless the Beacon is closed.
func (r *receiver) report(h Heard) {
	r.b.mu.Lock()
	defer r.b.mu.Unlock()
	if r.b.ctx.Err() == nil {
		r.b.stats.Strangers++
		r.b.cfg.OnStranger(h)
	}
}
