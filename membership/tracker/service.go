package tracker

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// ServicesPath is where the HTTP clients of sc-discovery announce their services.
const ServicesPath = "/"

// service is a service in the format of sc-discovery. Its clients crash if a service has no name, and treat
// one without available as gone.
type service struct {
	ID        string          `json:"id"`
	Name      string          `json:"name"`
	Data      json.RawMessage `json:"data"`
	Available bool            `json:"available"`
	Rinfo     rinfo           `json:"rinfo"`
}

// rinfo is the source address of an announcement, in the format of Node.js.
type rinfo struct {
	Address string `json:"address"`
	Family  string `json:"family"` // IPv4 or IPv6; empty when address is a name
	Port    int    `json:"port"`
}

func newRinfo(addr string, port int) rinfo {
	r := rinfo{Address: addr, Port: port}
	switch ip, err := netip.ParseAddr(addr); {
	case err != nil:
	case ip.Is4():
		r.Family = "IPv4"
	default:
		r.Family = "IPv6"
	}
	return r
}

// services returns a service for each role of the host. Package beacon uses the same ids.
func (h *Host) services() []service {
	id := cmp.Or(h.ID, h.HostPort())
	all := make([]service, len(h.Roles))
	for i, role := range h.Roles {
		all[i] = service{
			ID:        role + ":" + id,
			Name:      role,
			Data:      h.Data,
			Available: h.Available,
			Rinfo:     newRinfo(h.Addr, h.Port),
		}
	}
	return all
}

// services returns the services of an announced host, or the announced service itself.
func (e *entry) services() []service {
	if !e.host.External {
		return e.host.services()
	}
	h := &e.host
	return []service{{ID: h.ID, Name: h.Name, Data: h.Data, Available: h.Available, Rinfo: e.rinfo}}
}

// announcedService is a value of the announced map.
type announcedService struct {
	Name      string          `json:"name"`
	Data      json.RawMessage `json:"data"`
	Available bool            `json:"available"`
}

// parseServices parses a map of services that was announced from source. The keys are the ids. One invalid
// service makes the whole map invalid.
func parseServices(body []byte, source netip.AddrPort) ([]*entry, error) {
	var a struct {
		Services map[string]*announcedService `json:"services"`
	}
	if err := decodeObject(body, &a); err != nil {
		return nil, err
	}
	if len(a.Services) > 0 && !source.IsValid() {
		return nil, errors.New("the request has no source address: services must be announced over TCP")
	}

	all := make([]*entry, 0, len(a.Services))
	for id, s := range a.Services {
		e, err := s.entry(id, source)
		if err != nil {
			return nil, fmt.Errorf("service %.40q: %w", id, err)
		}
		all = append(all, e)
	}

	slices.SortFunc(all, func(a, b *entry) int { return strings.Compare(a.key, b.key) })
	return all, nil
}

// entry converts an announced service to a host entry. If the service is named after a role, the
// host gets that role. Its address is the source address, and its port is the port field of the
// service's data, or else the source port.
func (s *announcedService) entry(id string, source netip.AddrPort) (*entry, error) {
	switch {
	case s == nil:
		return nil, errors.New("it is null: expected {id, name, data, available}")
	case s.Name == "":
		return nil, errors.New("name is missing: expected a role or another text")
	case id == "" || objectProperties[id]:
		return nil, errors.New("invalid id: it can't be empty or a property of every JavaScript object")
	}

	h := Host{
		Addr:      source.Addr().String(),
		Port:      int(source.Port()),
		ID:        id,
		Name:      s.Name,
		Data:      compactData(s.Data),
		Available: s.Available,
		External:  true,
	}
	if slices.Contains([]string{Master, Worker, Tracker}, s.Name) {
		h.Roles = []string{s.Name}
	}

	var d struct{ Port int }
	err := json.Unmarshal(h.Data, &d)
	if err == nil && d.Port >= 1 && d.Port <= 65535 {
		h.Port = d.Port
	}

	if err := h.Validate(); err != nil {
		return nil, err
	}
	return &entry{key: "service " + id, host: h, rinfo: newRinfo(h.Addr, int(source.Port()))}, nil
}

// objectProperties are the properties of every JavaScript object. A service with such an id crashes clients that
// keep services in a plain object.
var objectProperties = map[string]bool{
	"__proto__": true, "constructor": true, "hasOwnProperty": true, "isPrototypeOf": true, "propertyIsEnumerable": true,
	"toLocaleString": true, "toString": true, "valueOf": true,
	"__defineGetter__": true, "__defineSetter__": true, "__lookupGetter__": true, "__lookupSetter__": true,
}
