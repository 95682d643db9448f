package doctor

import (
	"context"
	"slices"
	"strings"
	"testing"
)

func TestOpenPortUsesToolOfHost(t *testing.T) {
	const ruleset = `{"nftables":[{"metainfo":{}},{"chain":{"family":"inet","table":"f","name":"open","hook":"input","policy":"accept"}},
		{"chain":{"family":"inet","table":"f","name":"in","hook":"input","policy":"accept"}},
		{"chain":{"family":"inet","table":"f","name":"out","hook":"output","policy":"drop"}},
		{"rule":{"family":"inet","table":"f","chain":"in","expr":[{"drop":null}]}},
		{"chain":{"family":"ip","table":"g","name":"INPUT","hook":"input","policy":"drop"}}]}`
	for _, c := range []struct {
		name, system string
		programs     []string
		files        map[string]string
		answers      map[string]string // of programs that succeed
		port         uint16
		want         string
	}{
		{name: "ufw", programs: []string{"ufw", "nft", "iptables"}, files: map[string]string{"/etc/ufw/ufw.conf": "# x\nENABLED=yes\n"}, want: "ufw allow 44201"},
		{name: "ufw that is off", programs: []string{"ufw", "iptables"}, files: map[string]string{"/etc/ufw/ufw.conf": "ENABLED=no\n"},
			want: "iptables -I INPUT -p tcp --dport 44201 -j ACCEPT && iptables -I INPUT -p udp --dport 44201 -j ACCEPT"},
		{name: "firewalld", programs: []string{"firewall-cmd", "nft"}, answers: map[string]string{"firewall-cmd --state": "running"},
			want: "firewall-cmd --permanent --add-port=44201/tcp --add-port=44201/udp && firewall-cmd --reload"},
		{name: "nft", programs: []string{"firewall-cmd", "nft", "iptables"}, answers: map[string]string{"nft -j list ruleset": ruleset},
			want: "nft insert rule inet f in meta l4proto { tcp, udp } th dport 44201 accept && nft insert rule ip g INPUT meta l4proto { tcp, udp } th dport 44201 accept"},
		{name: "nft for root alone", programs: []string{"nft"}, want: "nft insert rule inet filter input meta l4proto { tcp, udp } th dport 44201 accept"},
		{name: "another port", programs: []string{"ufw"}, files: map[string]string{"/etc/ufw/ufw.conf": "ENABLED=yes"}, port: 5000, want: "ufw allow 5000 && ufw allow 44201/udp"},
		{name: "no tool"},
		{name: "macOS", system: "darwin", programs: []string{"ufw"}},
		{name: "firewall of macOS is off", system: "darwin", answers: map[string]string{appleFirewall + " --getglobalstate": "Firewall is disabled. (State = 0)"}},
		{name: "firewall of macOS", system: "darwin", answers: map[string]string{appleFirewall + " --getglobalstate": "Firewall is enabled. (State = 1)"},
			want: appleFirewall + ` --add "/opt/my tools/scagent" && ` + appleFirewall + ` --unblockapp "/opt/my tools/scagent"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := host{system: "linux", has: func(p string) bool { return slices.Contains(c.programs, p) }, read: func(p string) string { return c.files[p] },
				run: func(_ context.Context, args ...string) (string, bool) {
					out, ok := c.answers[strings.Join(args, " ")]
					return out, ok
				}}
			h.program = func() (string, error) { return "/opt/my tools/scagent", nil }
			if c.system != "" {
				h.system = c.system
			}
			if c.port == 0 {
				c.port = 44201
			}
			if got := h.openPort(t.Context(), c.port); got != c.want {
				t.Errorf("openPort(%d) = %q, want %q", c.port, got, c.want)
			}
		})
	}
}
