package beacon

import (
	"bytes"
	"errors"
	"log"
	"net/netip"
	"strings"
	"syscall"
	"testing"
)

func TestFamilyThatCannotSendIsLoggedOnce(t *testing.T) {
	key := func(ip string) socketKey { return socketKey{src: netip.MustParseAddr(ip)} }
	lo, lan4, lan6, tunnel6 := key("127.0.0.1"), key("10.0.0.1"), key("fe80::1"), key("fe80::2")
	refused := syscall.EADDRNOTAVAIL

	var failures sendFailures
	for _, step := range []struct {
		name    string
		results map[socketKey]error
		logged  string
		want    error
	}{
		{"only loopback", map[socketKey]error{lo: nil}, "", nil},
		{"a tunnel fails", map[socketKey]error{lo: nil, lan4: nil, lan6: nil, tunnel6: refused}, "", nil},
		{"IPv4 fails", map[socketKey]error{lo: nil, lan4: refused, lan6: nil}, "IPv4", nil},
		{"IPv4 fails again", map[socketKey]error{lo: nil, lan4: refused, lan6: nil}, "", nil},
		{"both fail", map[socketKey]error{lo: nil, lan4: refused, lan6: refused}, "IPv6", refused},
		{"both recover", map[socketKey]error{lo: nil, lan4: nil, lan6: nil}, "", nil},
		{"IPv4 fails without IPv6", map[socketKey]error{lo: nil, lan4: refused}, "[WARN] beacon: cannot send over IPv4", refused},
		{"IPv6 fails while IPv4 works", map[socketKey]error{lo: nil, lan4: nil, lan6: refused}, "[DEBUG] beacon: cannot send over IPv6", nil},
		{"IPv6 recovers", map[socketKey]error{lo: nil, lan6: nil}, "", nil},
		{"IPv6 fails without IPv4", map[socketKey]error{lo: nil, lan6: refused}, "[WARN] beacon: cannot send over IPv6", refused},
	} {
		var text bytes.Buffer
		failures.record(step.results, log.New(&text, "", 0))

		wantLines := min(len(step.logged), 1)
		if got := text.String(); strings.Count(got, "\n") != wantLines || !strings.Contains(got, step.logged) {
			t.Errorf("%s: logged %q, want %d lines about %q", step.name, got, wantLines, step.logged)
		}
		if err := failures.ofAllFamilies(); !errors.Is(err, step.want) {
			t.Errorf("%s: ofAllFamilies = %v, want %v", step.name, err, step.want)
		}
	}
}
