package membership

import (
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/scagent/scagent/membership/internal/guard"
)

// Version 1 of gossip, used by the first releases, identified nodes by address. Version 2 is incompatible
// and has another label. If nodes of both versions meet, each logs the reason and does not retry the other
// one for versionRetryDelay.

// versionRetryDelay is the delay before another attempt to join a node of another version.
const versionRetryDelay = 30 * time.Second

// ErrVersion is returned for nodes that run an incompatible version of gossip.
var ErrVersion = errors.New("an incompatible version of scagent")

// oldLabel returns the start of packets and streams of version 1.
func oldLabel(cluster string) []byte { return guard.LabelHeader("scagent/" + cluster) }

// noteVersion records the error for a node of another version, which is not contacted again for
// versionRetryDelay. It logs the error once for each address. what is what this node has done.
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
