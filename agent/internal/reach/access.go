package reach

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks/wire"
)

// Access decides which hosts may connect to this node, and which hosts it connects to. There are
// three modes, called postures:
//
//   - open (no secret): hosts on this host's own networks, as defined by port.Neighbours.
//   - insecure (no secret, and LAN is nil): every host.
//   - secured: every host that proves that it has the secret.
type Access struct {
	Keys *secret.Keyring  // nil without a secret
	LAN  *port.Neighbours // nil except in the open posture
	// Insecure is set in the insecure posture. On a test network, neither LAN nor Insecure is set.
	Insecure bool
}

// Posture returns the name of the posture.
func (a *Access) Posture() string {
	switch {
	case a.Secured():
		return "secured"
	case a.Insecure:
		return "insecure"
	}
	return "open"
}

// Secured reports whether the pool has a secret.
func (a *Access) Secured() bool { return a.Keys != nil }

// Submits reports whether this node may submit tasks.
func (a *Access) Submits() bool { return a.Keys == nil || a.Keys.Submits() }

// CheckSubmit returns an error if this node must not submit tasks.
func (a *Access) CheckSubmit() error {
	if a.Submits() {
		return nil
	}
	return api.ErrWorkerToken
}

// TLS returns the client configuration for a connection of the given sort to node, or nil in a pool
// without a secret.
func (a *Access) TLS(sort port.Sort, node string) *tls.Config {
	if a.Keys == nil {
		return nil
	}
	return a.Keys.Client(sort.ALPN(), node)
}

// MayDial returns an error if an address, "ip:port", must not be dialled.
func (a *Access) MayDial(addr string) error {
	if a.LAN == nil {
		return nil
	}

	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return fmt.Errorf("dial %s: expected IP:PORT", addr)
	}
	if err := a.LAN.Check(to.Addr()); err != nil {
		return fmt.Errorf("dial %s: %w", addr, err)
	}
	return nil
}

// CheckSeeds returns an error if addrs includes a seed that this node must not contact: an address
// outside the LAN in an open pool, or a tracker without TLS in a pool with a secret. Host names are
// checked later, when they are dialed.
func (a *Access) CheckSeeds(addrs []string) error {
	for _, s := range addrs {
		if a.Secured() && strings.HasPrefix(strings.ToLower(s), "http://") {
			return fmt.Errorf("can't join %s: a pool with a secret connects to trackers only over TLS; hint: use https", s)
		}

		host := s
		if h, _, err := net.SplitHostPort(s); err == nil {
			host = h
		}
		if ip, err := netip.ParseAddr(strings.Trim(host, "[]")); err == nil && a.LAN != nil {
			if err := a.checkJoinable(ip); err != nil {
				return fmt.Errorf("can't join %s: %w", s, err)
			}
		}
	}
	return nil
}

// checkJoinable returns an error with a hint for an address beyond the LAN.
func (a *Access) checkJoinable(ip netip.Addr) error {
	if a.LAN.Has(ip) {
		return nil
	}
	return fmt.Errorf("%s is on another subnet or a public network, which needs a secret; hint: remove -open and pair the hosts with scagent invite, or use -insecure", ip)
}

// ConfigurePort configures which hosts the port accepts.
func (a *Access) ConfigurePort(c *port.Config) {
	if a.Secured() {
		c.TLS = a.Keys.Server(port.SortGossip.ALPN(), port.SortLink.ALPN(), port.SortHTTP.ALPN())
	} else if a.LAN != nil {
		c.Allow = a.LAN.Has
		c.DirectOnly = true
	}
}

// ConfigurePool configures the encryption of gossip, and which addresses members may announce.
func (a *Access) ConfigurePool(c *membership.Config) {
	if a.LAN != nil {
		c.Allow = a.checkJoinable
	}
	if a.Secured() {
		c.GossipKeys = a.Keys.GossipKeys
	}
}

// LinkRights returns what the node at the other end of a link may send.
func (a *Access) LinkRights(c net.Conn, node string) (wire.Rights, error) {
	if !a.Secured() {
		return wire.AllRights, nil
	}

	p, err := a.Keys.PeerOf(c)
	switch {
	case err != nil:
		return 0, err
	case p.Node != node:
		return 0, fmt.Errorf("it claims to be host %s, but has the certificate of host %s", node, p.Node)
	case p.Submit:
		return wire.AllRights, nil
	}
	return wire.Work, nil
}

// Admitted returns a phrase for users that says who can connect to this node. Set pki if the node's
// certificates come from the user's own certificate authority.
func (c *Connector) Admitted(pki bool) string {
	switch {
	case c.Secured() && pki:
		return "any host with a certificate from the pool's authority"
	case c.Secured():
		return "any host with the secret"
	case c.Insecure:
		return "-insecure is set, so ANYONE who can reach " + c.Pool.Self().AddrPort.String()
	case c.Port.Addr().Addr().IsLoopback() || c.LAN != nil && c.LAN.Networks() == "":
		return "there is no secret, so any user of this host"
	case c.LAN == nil: // a network for tests
		return "there is no secret, so any host"
	}
	return "there is no secret, so any host on " + c.LAN.Networks()
}
