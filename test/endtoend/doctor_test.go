//go:build integration && linux

package endtoend

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/test/harness/suite"
)

// finding is an element of what doctor -json prints.
type finding struct {
	Cause   string `json:"cause"`
	Text    string `json:"text"`
	Remedy  string `json:"remedy"`
	Command string `json:"command"`
	Addr    string `json:"addr"`
}

// findings runs doctor on a host, which has at most one agent.
func (h *host) findings(addrs ...string) []finding {
	h.lab.t.Helper()
	r := h.scagent(append([]string{"doctor", "-json"}, addrs...)...)
	list := decode[[]finding](h.lab.t, r.stdout)
	if want := min(len(list), 1); r.status != want || r.stderr != "" {
		h.lab.t.Fatalf("%s\nwant status %d for %d findings, and nothing on stderr", r, want, len(list))
	}
	return list
}

// finds waits until the first finding of doctor on a host has the given cause.
func (h *host) finds(cause string, addrs ...string) (f finding) {
	h.lab.t.Helper()
	eventually(h.lab.t, 2*patience, "doctor finds "+cause, func() (bool, any) {
		list := h.findings(addrs...)
		if len(list) == 0 {
			return false, list
		}
		f = list[0]
		return f.Cause == cause, list
	})
	if f.Text == "" || f.Remedy == "" || strings.Contains(f.Text+f.Remedy+f.Command, "\n") {
		h.lab.t.Errorf("finding %+v; want a line of text and one with the remedy", f)
	}
	return f
}

// isWell waits until doctor finds nothing on a host.
func (h *host) isWell(addrs ...string) {
	h.lab.t.Helper()
	eventually(h.lab.t, 2*patience, "doctor finds nothing", func() (bool, any) {
		list := h.findings(addrs...)
		return len(list) == 0, list
	})
}

// cure runs the command of a finding.
func (h *host) cure(f finding) {
	h.lab.t.Helper()
	if f.Command == "" {
		h.lab.t.Fatalf("finding %+v has no command", f)
	}
	h.sh(strings.Replace(f.Command, "scagent ", binary(h.lab.t)+" ", 1)).ok(h.lab.t)
}

// drops makes a host drop packets of other hosts that match an nftables expression.
func (h *host) drops(what string) {
	h.lab.t.Helper()
	h.sh(fmt.Sprintf(`nft 'add table inet wall; add chain inet wall in { type filter hook input priority 0; }; add rule inet wall in iifname "eth0" %s drop'`, what)).ok(h.lab.t)
}

// loses makes a bridge drop packets that match an nftables expression.
func (h *host) loses(what string) {
	h.lab.t.Helper()
	h.sh(fmt.Sprintf(`nft 'add table bridge wall; add chain bridge wall pass { type filter hook forward priority 0; }; add rule bridge wall pass %s drop'`, what)).ok(h.lab.t)
}

// bridged returns two hosts and the bridge between them.
func (l *lab) bridged() (a, b, between *host) {
	l.t.Helper()
	a, b = l.host(), l.host()
	return a, b, l.connect("10.77.0", a, b)
}

// occupy opens a port of the host for a server that the test runs.
func (h *host) occupy(addr string) net.Listener {
	h.lab.t.Helper()
	var l net.Listener
	var err error
	h.inside(func() { l, err = net.Listen("tcp4", addr) })
	if err != nil {
		h.lab.t.Fatal(err)
	}
	h.lab.t.Cleanup(func() { l.Close() })
	return l
}

func TestDoctorWithoutAnAgent(t *testing.T) {
	suite.Long(t)
	a, b, _ := newLab(t).bridged()
	b.agent("-name", "b")
	f := a.finds("no-agent")
	if f.Command != "scagent agent" || !strings.Contains(f.Text, `"b" was found at 10.77.0.2:44201`) {
		t.Errorf("finding %+v; want how an agent is started, and that b is there", f)
	}
	a.occupy("0.0.0.0:44201")
	if list := a.findings(); len(list) != 2 || list[1].Cause != "port-taken" {
		t.Errorf("with a program at the port it finds %+v", list)
	}
}

func TestDoctorFindsNothingInAHealthyPool(t *testing.T) {
	suite.Long(t)
	for _, secret := range []bool{false, true} {
		l := newLab(t)
		a, b, _ := l.bridged()
		flags := []string{"-open"}
		if secret {
			flags = nil
		}
		assemble(t, patience, a.agent(append(flags, "-name", "a")...), b.agent(append(flags, "-name", "b")...))
		if list := a.findings("10.77.0.2"); len(list) > 0 {
			t.Errorf("with a secret %t: findings %+v, want none", secret, list)
		}
		r := a.scagent("doctor")
		if r.status != 0 || !strings.HasPrefix(r.stdout, "Nothing was found.") || !strings.Contains(r.stdout, "1 of 1 other member:") {
			t.Errorf("%s\nwant a list of what was checked", r)
		}
	}
}

func TestDoctorFindsWhatIsBlocked(t *testing.T) {
	suite.Long(t)
	need(t, "nft")
	t.Run("multicast", func(t *testing.T) {
		a, b, between := newLab(t).bridged()
		between.loses("ip daddr 224.0.0.0/4")
		between.loses("ip6 daddr ff02::5ca6")
		x, y := a.agent("-name", "a"), b.agent("-name", "b")
		a.finds("alone")
		f := a.finds("multicast", "10.77.0.2")
		a.cure(f)
		assemble(t, patience, x, y)
	})
	t.Run("UDP", func(t *testing.T) {
		a, b, _ := newLab(t).bridged()
		b.drops("udp dport 44201")
		x, y := a.agent("-name", "a"), b.agent("-name", "b")
		f := b.finds("udp-blocked")
		assemble(t, patience, x, y)
		if there := a.finds("udp-blocked"); there.Addr != "10.77.0.2:44201" || !containsAll(there.Remedy, []string{"ufw allow 44201", "firewall-cmd", "nft "}) {
			t.Errorf("the other host finds %+v; want the address and how it is opened there", there)
		}
		b.cure(f)
		b.isWell()
		a.isWell()
	})
	t.Run("TCP", func(t *testing.T) {
		a, b, _ := newLab(t).bridged()
		a.drops("tcp dport 44201")
		b.drops("tcp dport 44201")
		x, y := a.agent("-name", "a"), b.agent("-name", "b")
		if f := a.finds("tcp-blocked"); f.Addr != "10.77.0.2:44201" || !strings.Contains(f.Text, `"b"`) {
			t.Errorf("finding %+v; want the node that announces itself", f)
		}
		x.err.await(t, "[WARN] agent: no other member found in 10s: ", "blocks TCP port 44201", "ufw allow 44201")
		a.sh("nft flush ruleset").ok(t)
		assemble(t, patience, x, y)
		b.cure(b.finds("tcp-blocked")) // members have tried to connect to it
		a.isWell("10.77.0.2")
	})
	t.Run("large packets", func(t *testing.T) {
		a, b, between := newLab(t).bridged()
		between.loses("meta l4proto { udp, icmp } meta length > 1100")
		x, y := a.agent("-name", "a"), b.agent("-name", "b")
		assemble(t, patience, x, y)
		f := a.finds("mtu")
		if f.Command != "ip link set dev eth0 mtu 1000" {
			t.Errorf("finding %+v; want the MTU that is carried", f)
		}
		a.cure(f)
		b.cure(f)
		a.isWell()
	})
}

func TestDoctorFindsWhatDiffers(t *testing.T) {
	suite.Long(t)
	secrets := newLab(t)
	one, other := secrets.dir+"/one", secrets.dir+"/other"
	for _, f := range []string{one, other} {
		secrets.host().scagent("secret", "new", "-secret-file", f).ok(t)
	}
	for _, c := range []struct {
		name        string
		here, there []string
		cause, back string // what is found on each of the two
		says        string
	}{
		{"the cluster", []string{"-open"}, []string{"-open", "-cluster", "other"}, "cluster", "cluster", `"default"`},
		{"a secret there", []string{"-open"}, []string{"-secret-file", one}, "secret-missing", "secret-alone", "has a secret"},
		{"the secret", []string{"-secret-file", one}, []string{"-secret-file", other}, "secret-differs", "secret-differs", "different secrets"},
	} {
		t.Run(c.name, func(t *testing.T) {
			a, b, _ := newLab(t).bridged()
			x := a.agent(append(c.here, "-name", "a")...)
			b.agent(append(c.there, "-name", "b")...)
			a.finds(c.cause)
			a.finds(c.cause, "10.77.0.2")
			b.finds(c.back)
			b.finds(c.back, "10.77.0.1")
			line := x.err.await(t, "[WARN] agent: no other member found in 10s: ", c.says)
			if c.name == "the cluster" && strings.Contains(line, "secret") {
				t.Errorf("neither node has a secret, but the log mentions one: %s", line)
			}
		})
	}
	t.Run("the clock", func(t *testing.T) {
		a, b, _ := newLab(t).open().bridged()
		a.agent("-name", "a")
		go http.Serve(b.occupy("10.77.0.2:44201"), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Date", time.Now().Add(-time.Hour).UTC().Format(http.TimeFormat))
			io.WriteString(w, `{"id":"aaaaaaaaaaaaaaaaaaaaaaaaaa","boot":"1","name":"late"}`)
		}))
		list := a.findings("10.77.0.2")
		if !slices.ContainsFunc(list, func(f finding) bool { return f.Cause == "clock" && containsAll(f.Text, []string{`"late"`, "behind"}) }) {
			t.Errorf("findings %+v; want how far the clock is behind", list)
		}
	})
}

func TestDoctorFindsWhatIsWrongWithANode(t *testing.T) {
	suite.Long(t)
	t.Run("bound to loopback", func(t *testing.T) {
		a, b, _ := newLab(t).bridged()
		a.agent("-name", "a", "-bind", "127.0.0.1")
		b.agent("-name", "b")
		a.finds("loopback")
		b.finds("not-listening", "10.77.0.1")
	})
	t.Run("a full disk", func(t *testing.T) {
		h := newLab(t).hosts(1)[0]
		h.sh("mkdir /var/lib/small && mount -t tmpfs -o size=64m,mode=755 tmpfs /var/lib/small").ok(t)
		h.agent("-name", "a", "-state-dir", "/var/lib/small/state")
		h.sh("cat /dev/zero > /var/lib/small/full; true").ok(t)
		eventually(t, patience, "doctor finds the full disk", func() (bool, any) {
			list := h.findings()
			return slices.ContainsFunc(list, func(f finding) bool { return f.Cause == "disk-full" && strings.Contains(f.Remedy, "/var/lib/small") }), list
		})
	})
	t.Run("out of use", func(t *testing.T) {
		a, b, _ := newLab(t).bridged()
		x := a.agent("-name", "a")
		assemble(t, patience, x, b.agent("-name", "b"))
		x.call("available", "off").ok(t)
		a.cure(a.finds("unavailable"))
		a.isWell()
		x.call("drain").ok(t)
		a.cure(a.finds("draining"))
		a.isWell()
	})
}

func TestDoctorSaysWhatIsAtAnAddress(t *testing.T) {
	suite.Long(t)
	a, b, _ := newLab(t).open().bridged()
	a.agent("-name", "a")
	a.finds("not-listening", "10.77.0.2")
	a.finds("no-host", "10.77.0.99")
	a.finds("not-on-lan", "192.0.2.1")
	go http.Serve(b.occupy("10.77.0.2:80"), http.NotFoundHandler())
	a.finds("not-scagent", "10.77.0.2:80")
	a.scagent("doctor", "a b").complains(t, 2, "a b")
}

// An agent in a container hears the announcements of the agent on its host over Docker's bridge,
// but cannot connect to it. Neither has a secret, so the log must not suggest one.
func TestLogInContainerSuggestsNoSecret(t *testing.T) {
	suite.Long(t)
	l := newLab(t).open()
	h, c := l.hosts(1)[0], l.host()
	h.sh("ip link add docker0 type bridge mcast_snooping 0 && ip addr add 172.17.0.1/16 dev docker0 && ip link set docker0 up").ok(t)
	pid := strings.Split(c.Path(""), "/")[2]
	h.sh("ip link add vethc type veth peer name " + c.NextNIC() + " netns " + pid + " && ip link set vethc master docker0 up").ok(t)
	if err := c.Attach(c.NextNIC(), netip.MustParseAddr("172.17.0.2")); err != nil {
		t.Fatal(err)
	}
	agents := []*agent{h.agent("-name", "h"), c.agent("-name", "c")}
	h.finds("not-on-lan")
	c.finds("not-on-lan")
	for _, a := range agents {
		if line := a.err.await(t, "[WARN] agent: no other member found in 10s: ", "--network host"); strings.Contains(line, "secret") {
			t.Errorf("neither node has a secret, but the log of %s mentions one: %s", a.name, line)
		}
	}
}
