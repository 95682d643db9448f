package reach

import (
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/beacon"
	"github.com/scagent/scagent/membership/netchange"
	"github.com/scagent/scagent/membership/wake"
)

const (
	// followInterval is the longest time between a network change and Follow checking this host's
	// addresses.
	followInterval = 5 * time.Second
	// settleTime is the minimum time that Follow waits after a network change, because
	// port.Neighbours may take a second to notice it.
	settleTime = 1500 * time.Millisecond
)

// Endpoints returns the addresses at which others can reach this node, best first. That is
// Advertise if it is set, and otherwise all of the host's addresses that match the bound address.
// In an open pool, only addresses on the LAN count. In other pools, an external address that a
// connection test has found comes first. If there are no addresses, list contains just the loopback
// address, and alone says why if the LAN check has rejected one.
func (c *Connector) Endpoints() (list []netip.AddrPort, alone, err error) {
	if c.Advertise.IsValid() {
		return []netip.AddrPort{c.Advertise}, nil, nil
	}

	bound := c.Port.Addr()
	own, err := port.OwnAddrs(bound.Addr(), c.Iface, membership.MaxEndpoints)
	if err != nil {
		return nil, nil, err
	}

	for _, addr := range own {
		if c.LAN != nil {
			if why := c.LAN.CheckOwn(addr); why != nil {
				alone = why
				continue
			}
		}
		list = append(list, netip.AddrPortFrom(addr.Unmap().WithZone(""), bound.Port()))
	}
	if c.LAN == nil {
		list = c.outside.Load().with(list)
	}

	if len(list) == 0 { // no other host can be reached
		loopback := netip.AddrFrom4([4]byte{127, 0, 0, 1})
		return []netip.AddrPort{netip.AddrPortFrom(loopback, bound.Port())}, alone, nil
	}
	return list, nil, nil
}

// FirstEndpoints returns the Endpoints that the node announces at the start. In an open pool, it
// returns an error if Advertise or the bound address isn't on the LAN. If the node is bound to all
// addresses and none is on the LAN, it only logs a warning.
func (c *Connector) FirstEndpoints() ([]netip.AddrPort, error) {
	list, alone, err := c.Endpoints()
	if err != nil || c.LAN == nil {
		return list, err
	}

	if c.Advertise.IsValid() {
		if err := c.LAN.CheckOwn(list[0].Addr()); err != nil {
			return nil, fmt.Errorf("-advertise: %w", err)
		}
	}

	if alone != nil {
		if !c.Port.Addr().Addr().IsUnspecified() {
			return nil, fmt.Errorf("-bind: %w", alone)
		}
		c.Logger.Warn(fmt.Sprintf("agent: without a secret, only agents on this host can be reached: %v", alone))
	}
	return list, nil
}

// outside is an external address from which a router or cloud provider forwards connections to this
// host. It is valid only while the host's addresses still equal own, because it means nothing on
// another network.
type outside struct {
	at  netip.AddrPort
	own []netip.AddrPort
}

// with returns own with the external address in front. It returns own unchanged if o is nil or no
// longer valid.
func (o *outside) with(own []netip.AddrPort) []netip.AddrPort {
	if o == nil || !slices.Equal(o.own, own) {
		return own
	}
	list := append([]netip.AddrPort{o.at}, own...)
	return list[:min(len(list), membership.MaxEndpoints)]
}

// Follow watches this host's addresses until the agent stops. When they change, it updates the
// pool, and also b unless that is nil.
func (c *Connector) Follow(b *beacon.Beacon) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { netchange.Watch(c.Context, c.addrsChanged) })

	for wake.Wait(c.Context, c.addrsChanged) {
		pause := max(c.Pool.UntilBeat(followInterval), settleTime)
		if !wake.Wait(c.Context, time.After(pause)) {
			return
		}

		list, _, err := c.Endpoints()
		if err != nil {
			c.addrsChanged.Send() // try again
			continue
		}
		if list[0].Addr().IsLoopback() || slices.Equal(list, c.Pool.Self().Endpoints) {
			continue // without a network no member would get the update, and the address may come back
		}

		if err := c.Pool.SetEndpoints(list); err != nil {
			c.Logger.Warn("agent: can't announce this host's addresses", "addrs", list, "err", err)
			c.addrsChanged.Send()
			continue
		}
		if b != nil {
			b.SetAddr(list[0]) // can't fail, since the list was checked
		}
	}
}

// Rank rates how easily this host can reach addr, for membership.Config.Rank. It returns 0 for one
// of this host's own networks, 1 for another network, and -1 for an IP version that this host
// lacks.
func (c *Connector) Rank(addr netip.Addr) int {
	switch {
	case c.Nearby.Has(addr):
		return 0
	case c.Nearby.HasFamily(addr):
		return 1
	}
	return -1
}
