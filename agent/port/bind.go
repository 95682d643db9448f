package port

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// ParseBind parses ADDR or ADDR:PORT. An IPv6 address needs brackets only if a port follows.
// Missing parts have defaults: "" is [::]:44201 and ":7000" is [::]:7000. Port 0 means any free
// port. "[::]" includes IPv4. hasPort reports whether s has a port. If it does, the caller should
// set Config.Strict.
func ParseBind(s string) (bind netip.AddrPort, hasPort bool, err error) {
	host := s
	number := uint16(DefaultNumber)
	if i := strings.LastIndexByte(s, ':'); i >= 0 && portFollows(s, i) {
		host = s[:i]
		hasPort = true
		n, err := strconv.ParseUint(s[i+1:], 10, 16)
		if err != nil {
			return bind, false, fmt.Errorf("bind address %q has an invalid port %q: expected 0 to 65535", s, s[i+1:])
		}
		number = uint16(n)
	}

	if inner, ok := strings.CutPrefix(host, "["); ok {
		host, ok = strings.CutSuffix(inner, "]")
		if !ok || !strings.Contains(host, ":") {
			return bind, false, fmt.Errorf("bind address %q: use brackets only around an IPv6 address, as in [::]:%d", s, DefaultNumber)
		}
	}

	addr := netip.IPv6Unspecified()
	if host != "" {
		if addr, err = netip.ParseAddr(host); err != nil {
			return bind, false, fmt.Errorf("bind address %q: %q isn't an IP address; hint: use one of this host's addresses, "+
				"or 0.0.0.0 or [::] for all of them, optionally with :PORT", s, host)
		}
	}

	addr = addr.Unmap()
	if addr.IsMulticast() || addr == netip.AddrFrom4([4]byte{255, 255, 255, 255}) {
		return bind, false, fmt.Errorf("bind address %q is a multicast or broadcast address; hint: use one of this host's IP addresses", s)
	}
	return netip.AddrPortFrom(addr, number), hasPort, nil
}

// portFollows reports whether a port follows the last colon of s, which is at i. Otherwise s ends
// with an IPv6 address.
func portFollows(s string, i int) bool {
	return strings.IndexByte(s, ':') == i || (i > 0 && s[i-1] == ']')
}

// bindError is an error from binding the port, with a message that tells the user how to fix it.
type bindError struct {
	text string
	err  error
}

func (e *bindError) Error() string { return e.text }
func (e *bindError) Unwrap() error { return e.err }

// explain turns the error that Network.Listen returned for bind into a message with a hint for the
// user.
func explain(bind netip.AddrPort, err error) error {
	what := "address " + bind.String()
	if op := (*net.OpError)(nil); errors.As(err, &op) && strings.HasPrefix(op.Net, "udp") {
		what = "UDP " + what
	}

	switch {
	case isTaken(err):
		return &bindError{what + " is already in use; hint: choose another port with -bind, or leave the port out", err}
	case isNotOurs(err):
		return &bindError{what + " doesn't belong to this host; hint: give -bind one of this host's addresses, or 0.0.0.0 for all", err}
	case isDenied(err):
		return &bindError{what + " isn't permitted for this user; hint: choose a port above 1023 with -bind", err}
	}
	return fmt.Errorf("listen on %s: %w", bind, err)
}
