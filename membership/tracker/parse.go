package tracker

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"unicode/utf8"
)

// errNotJSON is returned if the body is not a JSON object. Other errors concern its fields.
var errNotJSON = errors.New("the body is not a JSON object")

// announcement is the body of a host announcement.
type announcement struct {
	Addr      *string         `json:"addr,omitempty"`
	Port      *int            `json:"port"`
	Role      string          `json:"role,omitempty"`
	Roles     []string        `json:"roles"`
	Data      json.RawMessage `json:"data,omitempty"`
	ID        string          `json:"id,omitempty"`
	Name      string          `json:"name,omitempty"`
	Available *bool           `json:"available"` // nil means true
	Slots     int             `json:"slots,omitempty"`
}

// fieldTypes describes the JSON type of each field, for error messages.
var fieldTypes = map[string]string{
	"addr":      "a string",
	"port":      "a whole number, 1 to 65535",
	"role":      "a string",
	"roles":     "a list of strings",
	"id":        "a string",
	"name":      "a string",
	"available": "true or false",
	"slots":     "a whole number",
	"services":  "a map from id to {id, name, data, available}",
}

// parseHost parses an announcement. source is the default for the host's address.
func parseHost(body []byte, source string) (Host, error) {
	var a announcement
	if err := decodeObject(body, &a); err != nil {
		return Host{}, err
	}

	h := Host{
		Addr:      source,
		ID:        a.ID,
		Name:      a.Name,
		Roles:     a.Roles,
		Available: a.Available == nil || *a.Available,
		Slots:     a.Slots,
		Data:      compactData(a.Data),
	}

	if a.Role != "" {
		h.Roles = append(h.Roles, a.Role)
	}
	slices.Sort(h.Roles)
	h.Roles = slices.Compact(h.Roles)

	switch {
	case a.Addr != nil:
		h.Addr = canonical(*a.Addr)
	case source == "":
		return Host{}, errors.New("addr is missing, and the request has no source address: expected an IP address or a host name")
	}

	if a.Port == nil {
		return Host{}, errors.New("port is missing: expected 1 to 65535")
	}
	h.Port = *a.Port

	if err := h.Validate(); err != nil {
		return Host{}, err
	}
	if !h.is(Master) && !h.is(Worker) {
		return Host{}, errors.New("role is missing: expected worker, master or both in roles")
	}
	return h, nil
}

// compactData returns data from decodeObject without whitespace, or {} if there is none.
func compactData(data json.RawMessage) json.RawMessage {
	var b bytes.Buffer
	if json.Compact(&b, data) != nil { // decodeObject has checked the syntax, so data is empty
		return json.RawMessage("{}")
	}
	return b.Bytes()
}

// canonical returns a unique spelling of an address or host name.
func canonical(addr string) string {
	if ip, err := netip.ParseAddr(addr); err == nil {
		return ip.Unmap().String()
	}
	return strings.ToLower(addr)
}

// decodeObject decodes exactly one JSON object. Its errors are written for HTTP clients, unlike those of
// encoding/json.
func decodeObject(body []byte, v any) error {
	first, _ := utf8.DecodeRune(bytes.TrimLeft(body, " \t\r\n"))
	switch {
	case !utf8.Valid(body):
		return fmt.Errorf("%w: it is not UTF-8", errNotJSON)
	case first == utf8.RuneError:
		return fmt.Errorf("%w: it is empty", errNotJSON)
	case first != '{':
		return fmt.Errorf("%w: it starts with %q", errNotJSON, first)
	}

	err := json.Unmarshal(body, v)
	if e := (*json.UnmarshalTypeError)(nil); errors.As(err, &e) {
		field, _, _ := strings.Cut(e.Field, ".")
		return fmt.Errorf("%s is a %.40s: expected %s", field, e.Value, fieldTypes[field])
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errNotJSON, err)
	}
	return nil
}
