package tracker

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Limits on a host.
const (
	MaxDataBytes = 64 << 10 // maximum size of Host.Data, as JSON without whitespace
	MaxNameBytes = 256      // maximum length of Host.Name and Host.ID
	maxAddrBytes = 253
	maxSlots     = 1 << 20
)

// The roles of a host.
const (
	Master  = "master"
	Worker  = "worker"
	Tracker = "tracker"
)

// Host is a host as a tracker lists it.
type Host struct {
	Addr      string          `json:"addr"` // IP address without zone, or a host name
	Port      int             `json:"port"`
	Data      json.RawMessage `json:"data"` // any JSON; nil is written as {}
	ID        string          `json:"id,omitempty"`
	Name      string          `json:"name,omitempty"`
	Roles     []string        `json:"roles,omitempty"`
	Available bool            `json:"available"`
	Slots     int             `json:"slots,omitempty"`
	External  bool            `json:"external,omitempty"` // announced as an sc-discovery service: not a node, cannot be joined
	LastSeen  time.Time       `json:"lastSeen,omitzero"`  // time of the last announcement, or as reported by the pool
}

// Hosts is a tracker's list. A host with both roles is in both fields.
type Hosts struct {
	Masters []Host `json:"masters"`
	Workers []Host `json:"workers"`
}

// HostPort returns addr:port, with brackets around IPv6 addresses.
func (h *Host) HostPort() string { return net.JoinHostPort(h.Addr, strconv.Itoa(h.Port)) }

// Validate returns an error for the first field that is out of range. It checks only the length of Data, not
// whether it is JSON.
func (h *Host) Validate() error {
	if err := checkAddr(h.Addr); err != nil {
		return err
	}

	switch {
	case h.Port < 1 || h.Port > 65535:
		return fmt.Errorf("invalid port %d: expected 1 to 65535", h.Port)
	case len(h.Data) > MaxDataBytes:
		return fmt.Errorf("data is too large: %d bytes, and the limit is %d", len(h.Data), MaxDataBytes)
	case h.Slots < 0 || h.Slots > maxSlots:
		return fmt.Errorf("invalid slots %d: expected 0 to %d", h.Slots, maxSlots)
	case len(h.Roles) > 3:
		return fmt.Errorf("roles has %d entries: expected at most 3", len(h.Roles))
	}

	for _, r := range h.Roles {
		if r != Master && r != Worker && r != Tracker {
			return fmt.Errorf("invalid role %.40q: expected worker, master or tracker", r)
		}
	}

	return cmp.Or(checkText("name", h.Name), checkText("id", h.ID))
}

// is reports whether h has the role.
func (h *Host) is(role string) bool { return slices.Contains(h.Roles, role) }

func checkText(field, s string) error {
	if len(s) > MaxNameBytes || !utf8.ValidString(s) || strings.ContainsFunc(s, unicode.IsControl) {
		return fmt.Errorf("invalid %s %.40q: expected at most %d bytes of UTF-8 without control characters", field, s, MaxNameBytes)
	}
	return nil
}

// checkAddr returns an error unless s is a host name, or an IP address that other hosts can dial.
func checkAddr(s string) error {
	if ip, err := netip.ParseAddr(s); err == nil {
		switch {
		case ip.Zone() != "":
			return fmt.Errorf("invalid addr %.80q: an address with a zone is valid only on its own host", s)
		case ip.IsUnspecified() || ip.IsMulticast() || ip == netip.AddrFrom4([4]byte{255, 255, 255, 255}):
			return fmt.Errorf("invalid addr %q: expected the address of one host", s)
		}
		return nil
	}

	if !isHostName(s) {
		return fmt.Errorf("invalid addr %.80q: expected an IP address or a host name", s)
	}
	return nil
}

const labelChars = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

// isHostName reports whether s is a DNS name, see RFC 1123, section 2.1. It rejects names that end in a number,
// because some resolvers interpret 127.1 and 0x7f.1 as addresses.
func isHostName(s string) bool {
	s = strings.TrimSuffix(s, ".")
	if len(s) > maxAddrBytes {
		return false
	}

	labels := strings.Split(s, ".")
	for _, l := range labels {
		if !isLabel(l) {
			return false
		}
	}

	end := strings.ToLower(labels[len(labels)-1])
	_, err := strconv.ParseUint(strings.TrimPrefix(end, "0x"), 16, 64)
	numeric := strings.Trim(end, "0123456789") == "" || strings.HasPrefix(end, "0x") && (err == nil || end == "0x")
	return !numeric
}

// isLabel reports whether s is a valid part of a host name between dots.
func isLabel(s string) bool {
	if s == "" || len(s) > 63 {
		return false
	}
	hyphenAtEdge := strings.Trim(s, "-") != s
	return !hyphenAtEdge && strings.Trim(s, labelChars) == "" // Trim stops at any other character
}
