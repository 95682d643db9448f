package membership

import (
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/scagent/scagent/membership/internal/guard"
)

// Version 1 of scagent's gossip, used by the first releases, identified nodes by address. Its label
// is "scagent/" followed by the cluster's name. Version 2 is incompatible, and has a different
// label.
//
// An incoming stream with the old label is answered with a memberlist error that gives this node's
// name and version. If another node closes a version 2 stream, this node sends it an empty
// push/pull in version 1. If the node answers that, this node logs its address, and doesn't contact
// it again for versionRetryDelay. Either way, both nodes log why they can't join.

// versionRetryDelay is the delay before another attempt to join a node of another version.
const versionRetryDelay = 30 * time.Second

// ErrVersion is wrapped in the error for a failed join if the other agent runs a version of scagent
// whose gossip is incompatible.
var ErrVersion = errors.New("an incompatible version of scagent")

// oldLabel returns the start of packets and streams of version 1.
func oldLabel(cluster string) []byte { return guard.LabelHeader("scagent/" + cluster) }

// noteVersion records the error for a node with an incompatible version, so that it isn't contacted
// again for versionRetryDelay. It logs the error once for each address, with what as the message,
// such as "refused".
func (p *Pool) noteVersion(at netip.AddrPort, what string, err error) {
	old, known := p.incompatible.Get(at, Forever)
	p.incompatible.Put(at, err)
	if !known || old.Error() != err.Error() {
		p.log.Warn("membership: "+what, quoted("error", err.Error()))
	}
}

// noteOldVersion records a node of version 1 that tried to join this one.
func (p *Pool) noteOldVersion(from netip.AddrPort) {
	at := netip.AddrPortFrom(from.Addr(), 0) // the port of an incoming connection is arbitrary
	p.noteVersion(at, "refused", fmt.Errorf("an agent at %v runs %w", from.Addr(), ErrVersion))
}

// askVersion determines whether the node at an address, which closed the connection, runs version 1. It
// sends a push/pull of that version without any members. It returns nil if the node does not answer.
func (p *Pool) askVersion(at netip.AddrPort) error {
	answers, _ := p.answersPushPull(p.ctx, at, p.transport.guard.OldLabel)
	if !answers {
		return nil
	}
	return fmt.Errorf("the agent at %v runs %w; hint: install %s there too", at, ErrVersion, p.config.Version)
}
