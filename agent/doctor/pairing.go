package doctor

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/scagent/scagent/membership/beacon"
)

// Addresses are the IP addresses of a host.
type Addresses []netip.Addr

// Has reports whether ip is a loopback address or one of the host's.
func (h Addresses) Has(ip netip.Addr) bool {
	return ip.IsLoopback() || slices.Contains(h, ip.WithZone(""))
}

// Pairing contains the facts about this host that decide how it can get into one pool with an agent
// that has another secret.
type Pairing struct {
	Own           Addresses
	IsReplaceable bool // no other host has this host's secret
	IsShutOut     bool // the system's agent is running on this host, and this user may not use it
}

// Advice says how to get into one pool with the agent at an address. kind tells which of the two has
// a secret.
func (p *Pairing) Advice(kind beacon.Kind, at netip.Addr) string {
	isLocal := p.Own.Has(at)
	there := "on " + at.String()
	if isLocal {
		there = "as that agent's user"
	}

	switch {
	case isLocal && p.IsShutOut:
		return "to use the system's agent, run your commands with sudo, or start it with -api-group and a group that you're in"
	case kind == beacon.SecretThere:
		return fmt.Sprintf(`to pair, run "scagent invite" %s, then start this agent with that -code instead of -open`, there)
	case kind == beacon.SecretHere:
		return fmt.Sprintf(`to pair, run "scagent invite" here, then restart it %s with that -code and without -open, upgrading it if necessary`, there)
	case p.IsReplaceable:
		return fmt.Sprintf(`to pair, run "scagent invite" %s, then run here: scagent join -code CODE`, there)
	}
	return fmt.Sprintf(`to pair, run "scagent invite" here, then run %s: scagent join -code CODE`, there)
}
