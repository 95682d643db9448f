package server

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"unicode/utf8"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/beacon"
	"github.com/scagent/scagent/membership/tracker"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
)

// Directory describes the members of a pool in the forms that API clients and trackers need. Its
// fields must not change once it is in use.
type Directory struct {
	Pool    *membership.Pool
	Beacon  *beacon.Beacon   // nil if this node doesn't announce itself on the LAN
	Tracker *tracker.Handler // nil unless this node is a tracker
}

// Members returns the members of the pool.
func (d *Directory) Members() []api.Member {
	return each(d.Pool.Members(), func(m membership.Member) api.Member { return d.Member(&m) })
}

// Member returns a member as the API shows it.
func (d *Directory) Member(m *membership.Member) api.Member {
	out := api.Member{
		ID:        m.ID,
		Name:      m.Name,
		Addr:      m.AddrPort.Addr().String(),
		Port:      int(m.AddrPort.Port()),
		Status:    string(m.Status),
		Available: m.Available,
		Slots:     m.Slots,
		Busy:      m.Busy,
		Data:      object(m.Document.Data),
		Facts:     object(FactsOf(m)),
		Reason:    m.Reason,
		Version:   m.Version,
		Self:      m.Self,
		Closed:    m.Closed,
		Keeper:    m.Traits.Has(membership.Keeper),
		Temporary: m.Traits.Has(membership.Transient),
		Roles:     rolesOf(m),
	}

	if len(m.Document.Resources) > 0 {
		out.Resources = maps.Clone(m.Document.Resources)
		delete(out.Resources, dispatch.Beside)
	}

	if out.Resources[tasks.GPU] > 0 {
		busy := m.BusyGPUs
		out.BusyGPUs = &busy
	}

	if relays := d.Pool.RelaysOf(m.ID); m.Relayed && len(relays) > 0 {
		relay, _ := d.Pool.Member(relays[0])
		out.Relay = relay.Name
	}
	return out
}

func rolesOf(m *membership.Member) []string {
	return each(m.Roles, func(r membership.Role) string { return string(r) })
}

// FactsOf returns a member's facts as JSON, with its current load added. The load is gossiped
// separately from the facts, because it keeps changing.
func FactsOf(m *membership.Member) json.RawMessage {
	b := m.Document.Facts
	if m.Load == (membership.Load{}) || len(b) < 3 || b[len(b)-1] != '}' {
		return b
	}
	return fmt.Appendf(b[:len(b)-1:len(b)-1], `,"load":%g,"free_memory":%d}`, m.Load.Average, m.Load.FreeMemory)
}

// object turns a node's data or facts into valid JSON, so that one node's invalid data can't break
// the list of all members. Missing data becomes an empty object, because clients read its keys
// without checking.
func object(b json.RawMessage) json.RawMessage {
	switch {
	case len(b) == 0 || !json.Valid(b):
		return json.RawMessage("{}")
	case !utf8.Valid(b):
		return bytes.ToValidUTF8(b, []byte("\uFFFD"))
	}
	return b
}

// HostOf returns a member as trackers list it.
func HostOf(m *membership.Member) tracker.Host {
	h := tracker.Host{ID: m.ID, Name: m.Name, Addr: m.AddrPort.Addr().String(), Port: int(m.AddrPort.Port()), Roles: rolesOf(m), Available: m.Available, Slots: m.Slots}
	if len(m.Document.Data) > 0 {
		h.Data = object(m.Document.Data)
	}
	return h
}

// Hosts returns the members as this tracker lists them. Unavailable members are listed without the
// worker role, and are left out if they have no other role.
func (d *Directory) Hosts() (hosts []tracker.Host) {
	for m := range d.Pool.Present() {
		h := HostOf(m)
		h.Roles = slices.DeleteFunc(h.Roles, func(r string) bool { return r == string(membership.RoleWorker) && !m.Available })
		if len(h.Roles) > 0 {
			hosts = append(hosts, h)
		}
	}
	return hosts
}

// Externals returns the hosts that have announced themselves to this tracker or on this LAN, but speak
// only sc-discovery, the discovery protocol of strongloop/supercluster. They are not members and get no
// tasks.
func (d *Directory) Externals() (list []api.Member) {
	seen := map[string]bool{}
	for _, m := range d.Pool.Members() {
		seen[m.ID] = true
		seen[m.AddrPort.String()] = true
	}

	add := func(m api.Member, addr string) {
		if seen[m.ID] || seen[addr] {
			return
		}
		seen[m.ID] = true
		m.Status = string(membership.External)
		m.Data = object(m.Data)
		m.Facts = object(nil)
		list = append(list, m)
	}

	if d.Tracker != nil {
		for _, h := range d.Tracker.Announced() {
			id := cmp.Or(h.ID, h.HostPort())
			m := api.Member{
				ID:        id,
				Name:      cmp.Or(h.Name, id),
				Addr:      h.Addr,
				Port:      h.Port,
				Roles:     append([]string{}, h.Roles...),
				Data:      h.Data,
				Available: h.Available,
				Slots:     h.Slots,
			}
			add(m, h.HostPort())
		}
	}

	if d.Beacon != nil {
		for _, e := range d.Beacon.Externals() {
			m := api.Member{
				ID:        e.ID,
				Name:      e.Name,
				Addr:      e.Addr.Addr().String(),
				Port:      int(e.Addr.Port()),
				Roles:     []string{},
				Data:      e.Data,
				Available: e.Available,
			}
			if r := membership.Role(e.Name); r == membership.RoleWorker || r == membership.RoleMaster || r == membership.RoleTracker {
				m.Roles = append(m.Roles, e.Name)
			}
			add(m, e.Addr.String())
		}
	}

	slices.SortFunc(list, func(x, y api.Member) int { return cmp.Or(cmp.Compare(x.Name, y.Name), cmp.Compare(x.ID, y.ID)) })
	return list
}

// Services returns the services that this node announces to clients of sc-discovery on the LAN: one
// for each role.
func (d *Directory) Services() []beacon.Service {
	self := d.Pool.Self()
	return each(self.Roles, func(r membership.Role) beacon.Service {
		return beacon.Service{Name: string(r), Data: self.Document.Data, Available: r != membership.RoleWorker || self.Available}
	})
}
