package port_test

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/port"
)

func TestParseBind(t *testing.T) {
	for _, c := range []struct {
		text    string
		want    string
		hasPort bool
	}{
		{"", "[::]:44201", false},
		{"0.0.0.0", "0.0.0.0:44201", false},
		{"192.0.2.7", "192.0.2.7:44201", false},
		{"192.0.2.7:0", "192.0.2.7:0", true},
		{"192.0.2.7:65535", "192.0.2.7:65535", true},
		{":7000", "[::]:7000", true},
		{"::", "[::]:44201", false},
		{"::1", "[::1]:44201", false},
		{"[::]", "[::]:44201", false},
		{"[::]:7000", "[::]:7000", true},
		{"2001:db8::7", "[2001:db8::7]:44201", false},
		{"[fe80::1%eth0]:7000", "[fe80::1%eth0]:7000", true},
		{"[::ffff:192.0.2.7]:1", "192.0.2.7:1", true},
	} {
		got, hasPort, err := port.ParseBind(c.text)
		if err != nil || got.String() != c.want || hasPort != c.hasPort {
			t.Errorf("ParseBind(%q) = %s, %t, %v; want %s, %t", c.text, got, hasPort, err, c.want, c.hasPort)
		}
	}
}

func TestParseBindErrors(t *testing.T) {
	for _, c := range []struct{ text, want string }{
		{"192.0.2.7:65536", "expected 0 to 65535"},
		{"192.0.2.7:-1", "expected 0 to 65535"},
		{"192.0.2.7:", `invalid port ""`},
		{"192.0.2.7:http", "expected 0 to 65535"},
		{"44201", "isn't an IP address"},
		{"host.example:44201", "isn't an IP address"},
		{"0x7f.1", "isn't an IP address"},
		{"192.0.2.7/24", "isn't an IP address"},
		{" 192.0.2.7", "isn't an IP address"},
		{"192.0.2.7:1:2", "isn't an IP address"},
		{"[::1", "use brackets only around"},
		{"[192.0.2.7]:1", "use brackets only around"},
		{"[]:1", "use brackets only around"},
		{"[::1]x", "use brackets only around"},
		{"224.0.0.234:44201", "multicast or broadcast"},
		{"[ff02::1]:44201", "multicast or broadcast"},
		{"255.255.255.255", "multicast or broadcast"},
	} {
		_, _, err := port.ParseBind(c.text)
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("ParseBind(%q) = %v; want one line with %q", c.text, err, c.want)
		}
	}
}
