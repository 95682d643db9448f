package beacon

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/netip"
	"slices"
	"time"
)

// Limits on how much work and memory sc-discovery's maps of services can cost.
const (
	maxExternals  = 1000 // services stored; further ones are dropped until others expire
	mapsPerSecond = 1000 // maps decoded; further ones are dropped unread
)

// External is a service of an sc-discovery host. Its fields are not verified.
type External struct {
	ID        string          // 1 to 256 bytes
	Name      string          // the role, for supercluster hosts; 1 to 256 bytes
	Data      json.RawMessage // any JSON, at most MaxMapBytes; must not be changed
	Available bool
	// Addr is the source address of the service's maps, with a zone if it is link-local. Its port is the port
	// field of Data, or 0.
	Addr netip.AddrPort
}

// external is a service with its expiry time.
type external struct {
	External
	until time.Time
}

// updateExternals records the services that an sc-discovery host announced from an address. Each
// service's id stays tied to its first address until the service expires, because a host on two
// networks is heard twice. It returns false if some services were dropped because of maxExternals.
func (b *Beacon) updateExternals(all []External, from netip.Addr) bool {
	now := time.Now()

	b.mu.Lock()
	defer b.mu.Unlock()

	maps.DeleteFunc(b.externals, func(_ string, e external) bool { return !now.Before(e.until) })

	allFit := true
	for _, e := range all {
		e.Addr = netip.AddrPortFrom(from, portOf(e.Data))
		old, known := b.externals[e.ID]
		switch {
		case known && old.Addr.Addr() != from: // the id belongs to another address
		case !known && len(b.externals) >= maxExternals:
			allFit = false
		default:
			b.externals[e.ID] = external{e, now.Add(mapTTL)}
		}
	}
	return allFit
}

// portOf returns the port field of a service's data, or 0.
func portOf(data json.RawMessage) uint16 {
	var d struct{ Port uint16 }
	if json.Unmarshal(data, &d) != nil {
		return 0
	}
	return d.Port
}

// Externals returns the services of sc-discovery hosts, sorted by id.
func (b *Beacon) Externals() []External {
	now := time.Now()
	b.mu.Lock()

	defer b.mu.Unlock()

	all := make([]External, 0, len(b.externals))
	for _, e := range b.externals {
		if now.Before(e.until) {
			all = append(all, e.External)
		}
	}

	slices.SortFunc(all, func(a, b External) int { return cmp.Compare(a.ID, b.ID) })
	return all
}
