package membership

import (
	"fmt"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/scagent/scagent/membership/internal/guard"
	"github.com/scagent/scagent/membership/wake"
)

// If a firewall drops UDP, memberlist probes a node over TCP instead. Gossip then reaches the node only
// through push/pulls. User messages to it are sent over TCP.

// UDP to a node counts as blocked after minTCPProbes consecutive probes that only TCP answered, spread over
// at least minTCPTime, because a busy host also misses some probes.
const (
	minTCPProbes = 3
	minTCPTime   = 10 * time.Second
)

// maxTCPMessages is the number of concurrent messages over TCP. Further messages are dropped, as UDP packets
// may be.
const maxTCPMessages = 32

// tcpOnly tracks consecutive probes that a process answered over TCP, but not over UDP.
type tcpOnly struct {
	probes  int
	since   time.Time
	blocked bool // UDP to the process counts as blocked
}

// answeredOverTCP records that a process answered a probe over TCP but not over UDP. It logs once if UDP to the
// process is blocked.
func (p *Pool) answeredOverTCP(name string) {
	id, _, ok := guard.SplitName(name)
	if !ok {
		return
	}

	series, known := p.tcpOnly.Get(name, Forever)
	if !known {
		series.since = time.Now()
	}
	series.probes++
	wasBlocked := series.blocked
	longEnough := series.probes >= minTCPProbes && time.Since(series.since) >= minTCPTime
	series.blocked = wasBlocked || longEnough
	p.tcpOnly.Put(name, series)
	if wasBlocked || !series.blocked {
		return
	}

	at, _ := p.addrOf(name)
	who := id
	if m := p.view.get(id); m != nil {
		who = m.Name
	}
	p.log.Warn(fmt.Sprintf("membership: UDP is blocked, using TCP instead: node=%s addr=%s; open UDP port %d in the firewall between the two hosts", quote(who), at, at.Port()))
}

// sendOverTCP sends a message in the background.
func (p *Pool) sendOverTCP(to *memberlist.Node, b []byte) {
	if !wake.TryPut(p.tcpSlots, struct{}{}) {
		return
	}

	sending := p.spawn(func() {
		p.list.SendReliable(to, b) // like a packet, the message may be lost
		<-p.tcpSlots
	})
	if !sending {
		<-p.tcpSlots
	}
}

// AckPayload implements memberlist.PingDelegate. It returns this node's census and figures.
func (d *delegate) AckPayload() []byte {
	p := d.pool
	own, _ := p.tally.current()
	tag := tagOfAddr(p.transport.self)

	// A small pool ignores the figures in an ack, so send dummy figures, which are short and never
	// newer than the figures in the
	// metadata.
	if p.isSmall() {
		return own.encode(tag, figures{version: 1})
	}
	return own.encode(tag, p.reportFigures())
}

// NotifyPingComplete implements memberlist.PingDelegate. memberlist calls it for acks over UDP.
func (d *delegate) NotifyPingComplete(n *memberlist.Node, took time.Duration, payload []byte) {
	d.pool.tcpOnly.Forget(n.Name)
	if len(payload) > censusBytes { // the census before the figures was handled by the guard's OnAck
		d.pool.receiveFigures(n.Name, payload[censusBytes:])
	}

	if id, _, ok := guard.SplitName(n.Name); ok {
		d.pool.NoteRoundTrip(id, took)
	}

	d.pool.pauseIfOverloaded() // memberlist starts its next probe after this call, and holds no lock
}
