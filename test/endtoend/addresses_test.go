//go:build integration && linux

package endtoend

import (
	"regexp"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

// at returns the address and status of a member, as this agent sees it.
func (a *agent) at(name string) string {
	for _, m := range a.members() {
		if m.Name == name {
			return m.Addr + " " + m.Status
		}
	}
	return "not known"
}

// The address of a worker changes while it runs a task. The task continues, and the next one
// reaches the worker.
func TestHostChangesItsAddress(t *testing.T) {
	suite.Long(t)
	l := newLab(t)
	hosts := l.hosts(3)
	m, w, other := hosts[0].agent("-name", "m", "-role", "master"), hosts[1].agent("-name", "w"), hosts[2].agent("-name", "o")
	assemble(t, patience, m, w, other)
	running := m.begin("submit", "-on", "w", "-dir", l.dir, "-shell", noteStart+"echo here; until test -e go; do sleep 0.1; done; echo done")
	l.starts(t, 1)
	hosts[1].sh("ip addr flush dev eth0 scope global && ip addr add 10.77.0.102/24 dev eth0 && ip route replace 224.0.0.0/4 dev eth0").ok(t)
	for _, a := range []*agent{m, other} {
		eventually(t, patience, "it is reached at its new address", func() (bool, any) { at := a.at("w"); return at == "10.77.0.102 alive", at })
	}
	l.file("go", "")
	if r := running.await(); r.status != 0 || r.stdout != "here\ndone\n" {
		t.Errorf("the task that ran: %s", r)
	}
	m.call("submit", "-on", "w", "--", "true").ok(t)
}

// A host gets its address after its agent has started.
func TestAnAgentMayStartBeforeTheNetwork(t *testing.T) {
	suite.Long(t)
	l := newLab(t)
	hosts := l.hosts(2)
	hosts[0].sh("ip addr flush dev eth0 && ip link set eth0 down").ok(t)
	early, other := hosts[0].agent("-name", "early"), hosts[1].agent("-name", "other")
	if at := early.at("early"); !strings.HasPrefix(at, "127.0.0.1 ") {
		t.Errorf("without a network it is at %s", at)
	}
	hosts[0].sh("ip link set eth0 up && ip addr add 10.77.0.101/24 dev eth0 && ip route replace 224.0.0.0/4 dev eth0").ok(t)
	assemble(t, patience, early, other)
}

// Two agents without flags find each other on a network without IPv4.
func TestAgentsFindEachOtherOverIPv6Only(t *testing.T) {
	suite.Long(t)
	l := newLab(t)
	hosts := l.hosts(2)
	for i, h := range hosts {
		h.sh("ip -4 addr flush dev eth0 && ip addr add fd00:77::" + string(rune('1'+i)) + "/64 dev eth0 nodad").ok(t)
	}
	a, b := hosts[0].agent("-name", "a"), hosts[1].agent("-name", "b")
	assemble(t, patience, a, b)
	a.call("submit", "-on", "b", "--", "true").ok(t)
}

// The network card of a host is part of a bridge that is named like Docker's.
func TestBridgeOfLANIsNotTakenForDockers(t *testing.T) {
	suite.Long(t)
	l := newLab(t)
	hosts := l.hosts(2)
	hosts[0].sh(`ip link add br-lan type bridge && ip link set eth0 master br-lan && ip addr flush dev eth0 &&
ip link set br-lan up && ip addr add 10.77.0.1/24 dev br-lan && ip route replace 224.0.0.0/4 dev br-lan`).ok(t)
	assemble(t, patience, hosts[0].agent("-name", "a"), hosts[1].agent("-name", "b"))
}

// Neither containers on a bridge with a name of its own nor hosts of a VPN can run tasks here. Their
// interfaces do not identify the host either, since other hosts may have the same.
func TestContainersAndVPNsAreNotOnLAN(t *testing.T) {
	suite.Long(t)
	h := newLab(t).hosts(1)[0]
	h.sh(`ip link add hassio type bridge && ip link add vethc type veth peer name vethd && ip link set vethc master hassio up &&
ip addr add 172.30.32.1/23 dev hassio && ip link set hassio up &&
ip tuntap add nordlynx mode tun && ip addr add 10.5.0.2/16 dev nordlynx && ip link set nordlynx up &&
ip tuntap add office mode tap && ip addr add 10.6.0.2/16 dev office && ip link set office up`).ok(t)
	h.agent("-name", "h", "-open").err.await(t, "no secret, so any host on 10.77.0.0/24 can run tasks here")
	if id := h.sh("find /var/lib/scagent -name host -exec cat {} +").ok(t); !strings.Contains(id, `"cards":["02:00:0a:4d:00:01"]`) {
		t.Errorf("the host is identified by %s; want the address of eth0 alone", id)
	}
}

// One worker is behind a router that forwards its port. The pool finds that out without -advertise.
// Another worker is behind a firewall, and is marked as closed.
func TestPoolFindsOutWhetherNodeIsReachable(t *testing.T) {
	suite.Long(t)
	need(t, "nft")
	l := newLab(t)
	hosts := l.hosts(3) // the third is the router
	secret := []string{"-secret-file", l.dir + "/secret"}
	hosts[0].scagent(append([]string{"secret", "new"}, secret...)...).ok(t)
	home := l.host()
	l.connect("192.168.9", hosts[2], home)
	hosts[2].sh(`echo 1 > /proc/sys/net/ipv4/ip_forward && nft 'add table ip nat
add chain ip nat post { type nat hook postrouting priority 100; }
add rule ip nat post oif eth0 masquerade
add chain ip nat pre { type nat hook prerouting priority -100; }
add rule ip nat pre iif eth0 meta l4proto { tcp, udp } th dport 44201 dnat to 192.168.9.2'`).ok(t)
	home.sh("ip route add default via 192.168.9.1").ok(t)
	hosts[1].sh(`nft 'add table inet f
add chain inet f i { type filter hook input priority 0; }
add rule inet f i ct state established,related accept
add rule inet f i tcp dport 44201 drop'`).ok(t)
	a := hosts[0].agent(append(secret, "-name", "a")...)
	walled := hosts[1].agent(append(secret, "-name", "walled")...)
	behind := home.agent(append(secret, "-name", "behind", "-join", "10.77.0.1")...)
	assemble(t, patience, a, walled, behind)
	eventually(t, patience, "the address at the router is found", func() (bool, any) { at := a.at("behind"); return at == "10.77.0.3 alive", at })
	walledNote := regexp.MustCompile(`walled at 10\.77\.0\.2:44201: (accepts no connections|reachable only through)`)
	eventually(t, patience, "the firewall is noticed", func() (bool, any) {
		out := a.call("members").ok(t)
		return walledNote.MatchString(out) && strings.Count(out, "open its TCP and UDP port") == 1, out
	})
	a.call("submit", "-on", "behind", "--", "true").ok(t)
}

// The tracker is a machine of a cloud, which translates a public address to its private one. The
// others accept no connections.
func TestTrackerWithTranslatedAddress(t *testing.T) {
	suite.Long(t)
	need(t, "nft")
	l := newLab(t)
	hosts := l.hosts(3) // the third is the cloud's router
	secret := []string{"-secret-file", l.dir + "/secret"}
	hosts[0].scagent(append([]string{"secret", "new"}, secret...)...).ok(t)
	cloud := l.host()
	l.connect("192.168.9", hosts[2], cloud)
	hosts[2].sh(`echo 1 > /proc/sys/net/ipv4/ip_forward && nft 'add table ip nat
add chain ip nat post { type nat hook postrouting priority 100; }
add rule ip nat post ip saddr 192.168.9.2 snat to 10.77.0.3
add chain ip nat pre { type nat hook prerouting priority -100; }
add rule ip nat pre iif eth0 ip daddr 192.168.9.2 drop
add rule ip nat pre ip daddr 10.77.0.3 dnat to 192.168.9.2'`).ok(t)
	cloud.sh("ip route add default via 192.168.9.1").ok(t)
	for _, h := range hosts[:2] {
		h.sh(`ip route add 192.168.9.0/24 via 10.77.0.3 && nft 'add table inet f
add chain inet f i { type filter hook input priority 0; }
add rule inet f i iif lo accept
add rule inet f i ct state established accept
add rule inet f i drop'`).ok(t)
	}
	tracker := cloud.agent(append(secret, "-name", "tracker", "-role", "tracker,worker,master")...)
	a := hosts[0].agent(append(secret, "-name", "a", "-join", "10.77.0.3")...)
	b := hosts[1].agent(append(secret, "-name", "b", "-join", "10.77.0.3")...)
	assemble(t, patience, tracker, a, b)
	tracker.call("submit", "-on", "a", "--", "true").ok(t) // a connects to it, although it still announces its private address
	eventually(t, patience, "the tracker announces its public address", func() (bool, any) { at := b.at("tracker"); return at == "10.77.0.3 alive", at })
	for _, from := range []*agent{tracker, a, b} {
		from.call("submit", "-all", "--", "true").ok(t)
	}
}
