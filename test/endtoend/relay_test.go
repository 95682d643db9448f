//go:build integration && linux

package endtoend

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/test/harness/suite"
)

// far is a pool with a secret: two trackers and a node on the internet, and two hosts at home, each
// behind a router of its own. Both have the same private address.
type far struct {
	*lab
	trackers, homes []*host
	public          *host
	flags           []string // of every agent
}

// atHome is the private address of both hosts at home.
const atHome = "192.168.1.2"

// newFar creates the hosts. The routers forward only those packets from home that match out, an
// nftables expression. in contains rules for packets from outside.
func newFar(t *testing.T, out string, in ...string) *far {
	t.Helper()
	need(t, "nft")
	l := newLab(t)
	hosts := l.hosts(5)
	f := &far{lab: l, trackers: hosts[:2], public: hosts[2], flags: []string{"-secret-file", l.dir + "/secret", "-on-event", "ping=echo pong"}}
	f.public.scagent("secret", "new", "-secret-file", l.dir+"/secret").ok(t)
	for _, router := range hosts[3:] {
		home := l.host()
		l.connect("192.168.1", router, home)
		router.sh(`echo 1 > /proc/sys/net/ipv4/ip_forward && nft 'add table ip r
add chain ip r post { type nat hook postrouting priority 100; }
add rule ip r post oif eth0 masquerade
add chain ip r pre { type nat hook prerouting priority -100; }
add chain ip r forward { type filter hook forward priority 0; policy drop; }
add rule ip r forward ct state established,related accept
add rule ip r forward iif eth1 ` + out + " accept\n" + strings.Join(in, "\n") + "'").ok(t)
		home.sh("ip route add default via 192.168.1.1").ok(t)
		f.homes = append(f.homes, home)
	}
	return f
}

// start starts all agents and waits until they know each other. The trackers use the given port.
func (f *far) start(port string) []*agent {
	f.t.Helper()
	var list []*agent
	for i, h := range f.trackers {
		list = append(list, h.agent(append(f.flags, "-name", fmt.Sprint("t", i), "-role", "tracker,master", "-bind", ":"+port)...))
	}
	join := []string{"-join", "10.77.0.1:" + port, "-join", "10.77.0.2:" + port}
	list = append(list, f.public.agent(append(append(f.flags, join...), "-name", "p")...))
	for i, h := range f.homes {
		list = append(list, h.agent(append(append(f.flags, join...), "-name", fmt.Sprint("h", i))...))
	}
	took(f.t, "all know each other", assemble(f.t, patience, list...))
	begin := time.Now() // meanwhile, the members find out how to reach the hosts at home
	eventually(f.t, patience, "those at home reach each other", func() (bool, any) {
		r := list[3].call("submit", "-q", "-on", "h1", "--", "true")
		return r.status == 0 && list[4].call("submit", "-q", "-on", "h0", "--", "true").status == 0, r
	})
	took(f.t, "those at home reach each other", time.Since(begin))
	return list
}

// work lets each node do the following with each other worker: run a task with files, read the
// task's output through a third node, and send a request.
func (f *far) work(list []*agent) {
	f.t.Helper()
	content := bytes.Repeat([]byte("three megabytes of it"), 3<<20/21)
	in := f.file("in", string(content))
	for i, from := range list {
		for _, to := range list[2:] {
			if from == to {
				continue
			}
			what := fmt.Sprintf("from %s to %s", from.name, to.name)
			dir := openDir(f.t)
			begin := time.Now()
			r := from.call("submit", "-json", "-on", to.name, "-in", in, "-out", "out", "-out-dir", dir, "-shell", "cp in out; echo done")
			if r.status != 0 {
				f.t.Errorf("a task %s: %s", what, r)
				continue
			}
			if got, err := os.ReadFile(filepath.Join(dir, "out")); err != nil || !bytes.Equal(got, content) {
				f.t.Errorf("the file that a task %s made has %d bytes, %v; want %d", what, len(got), err, len(content))
			}
			took(f.t, "a task "+what, time.Since(begin))
			id := decode[task](f.t, r.stdout).ID
			if r := list[(i+1)%len(list)].call("logs", id); r.stdout != "done\n" {
				f.t.Errorf("what a task %s printed, asked elsewhere: %s", what, r)
			}
			if r := from.call("event", "-request", "-on", to.name, "ping"); r.status != 0 || !strings.Contains(r.stdout, "pong") {
				f.t.Errorf("a request %s: %s", what, r)
			}
		}
	}
}

// The hosts at home can only open connections themselves, in some cases only with TCP or to port
// 443. In other cases a port is forwarded to them.
func TestNodesBehindRoutersAreFullMembers(t *testing.T) {
	suite.Long(t)
	for _, c := range []struct {
		name, port, out string
		in              []string
	}{
		{"behind NAT", "44201", "ip daddr 0.0.0.0/0", nil},
		{"TCP alone gets out", "44201", "meta l4proto tcp", nil},
		{"port 443 alone gets out", "443", "tcp dport 443", nil},
		{"1:1 NAT", "44201", "ip daddr 0.0.0.0/0", []string{
			"add rule ip r pre iif eth0 dnat to " + atHome,
			"add rule ip r forward iif eth0 accept"}},
		{"a port is passed on", "44201", "ip daddr 0.0.0.0/0", []string{
			"add rule ip r pre iif eth0 meta l4proto { tcp, udp } th dport 44201 dnat to " + atHome,
			"add rule ip r forward iif eth0 th dport 44201 accept"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFar(t, c.out, c.in...)
			list := f.start(c.port)
			var monitors []*process
			for _, a := range list {
				monitors = append(monitors, a.begin("monitor"))
			}
			f.work(list)
			time.Sleep(30 * time.Second)
			for i, m := range monitors {
				if out := m.out.String(); strings.Contains(out, "Unavailable") {
					t.Errorf("%s saw members go:\n%s", list[i].name, out)
				}
			}
		})
	}
}

// One host has only IPv4 and another only IPv6. The other hosts have both.
func TestIPv4OnlyAndIPv6OnlyHostsReachEachOther(t *testing.T) {
	suite.Long(t)
	l := newLab(t)
	hosts := l.hosts(5)
	f := &far{lab: l, trackers: hosts[:2], public: hosts[2], homes: hosts[3:], flags: []string{"-secret-file", l.dir + "/secret", "-on-event", "ping=echo pong"}}
	f.public.scagent("secret", "new", "-secret-file", l.dir+"/secret").ok(t)
	for i, h := range hosts {
		if i != 3 {
			h.sh(fmt.Sprintf("ip addr add fd00:77::%d/64 dev eth0 nodad", i+1)).ok(t)
		}
	}
	hosts[4].sh("ip -4 addr flush dev eth0").ok(t)
	f.work(f.start("44201"))
}

// This is a short form of TestNodesBehindRoutersAreFullMembers.
func TestWorkersBehindTwoRoutersReachEachOther(t *testing.T) {
	t.Parallel()
	f := newFar(t, "ip daddr 0.0.0.0/0")
	list := f.start("44201")
	list[3].call("submit", "-on", "h1", "--", "echo", "hi").want(t, 0, "hi\n")
}

// The relay between two nodes is killed while a task prints. The output must not be readable in the
// packets at the relay.
func TestATaskOutlivesItsRelay(t *testing.T) {
	suite.Long(t)
	f := newFar(t, "ip daddr 0.0.0.0/0")
	heard := f.trackers[0].listen()
	list := f.start("44201")
	const lines = 100
	running := list[3].begin("submit", "-json", "-on", "h1", "-shell", fmt.Sprintf("i=0; while [ $i -lt %d ]; do i=$((i+1)); echo marker $i; sleep 0.1; done", lines))
	pairs := func(a *agent) bool {
		return strings.Contains(a.call("info", "-json").ok(t), `"relay_pairs":`) && !strings.Contains(a.call("info", "-json").ok(t), `"relay_pairs":0`)
	}
	var used *agent
	eventually(t, patience, "a relay joins the two", func() (bool, any) {
		for _, a := range list[:3] {
			if pairs(a) {
				used = a
			}
		}
		return used != nil, nil
	})
	time.Sleep(time.Second)
	used.kill()
	r := running.await()
	var want strings.Builder
	for i := range lines {
		fmt.Fprintf(&want, "marker %d\n", i+1)
	}
	if got := decode[task](t, r.stdout); r.status != 0 || got.Attempt != 1 || got.Stdout != want.String() {
		t.Errorf("the task whose relay was killed: %s; want all lines, of its first attempt", r)
	}
	if text := heard(); len(text) == 0 || bytes.Contains(text, []byte("marker")) {
		t.Errorf("at the relay %d bytes were heard, and what the task printed is among them: %t", len(text), bytes.Contains(text, []byte("marker")))
	}
}

// listen captures the packets on the network card of a host, until the returned function is called.
func (h *host) listen() (stop func() []byte) {
	h.lab.t.Helper()
	fd := -1
	h.inside(func() {
		proto := int(uint16(unix.ETH_P_ALL)<<8 | uint16(unix.ETH_P_ALL)>>8)
		fd, _ = unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, proto)
	})
	if fd < 0 {
		h.lab.t.Fatal("no packet socket")
	}
	card := os.NewFile(uintptr(fd), "eth0")
	done := make(chan []byte)
	go func() {
		var all []byte
		buf := make([]byte, 64<<10)
		for {
			n, err := card.Read(buf)
			if err != nil {
				done <- all
				return
			}
			all = append(all, buf[:n]...)
		}
	}()
	return func() []byte {
		card.Close()
		return <-done
	}
}

// The test runs the commands of a section in docs/operate/networks.md, on hosts with the names that
// are used there.
func TestCommandsForDistantMachinesInDocsWork(t *testing.T) {
	suite.Long(t)
	manual, err := os.ReadFile("../../docs/operate/networks.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, ok := strings.Cut(string(manual), "\n## Machines at home, in the office and in the cloud\n")
	section, _, _ = strings.Cut(section, "\n##")
	if n := strings.Count(section, "\n"); !ok || n > 40 {
		t.Fatalf("the section has %d lines; want at most 40", n)
	}
	f := newFar(t, "ip daddr 0.0.0.0/0")
	tracker, others := f.trackers[0], append(f.homes, f.public)
	for i, h := range append(others, tracker) {
		h.ownSecret()
		h.Env = append(h.Env, fmt.Sprint("SCAGENT_NAME=m", i))
	}

	var code string
	ran := 0
	for line := range strings.Lines(section) {
		line, on, ok := strings.Cut(strings.TrimSpace(line), "# ")
		args := strings.Fields(strings.ReplaceAll(line, "t.example.org", "10.77.0.1"))
		if !ok || len(args) < 3 || args[0] != "$" || args[1] != "scagent" {
			continue
		}
		ran++
		where := others[:1]
		switch {
		case strings.HasPrefix(on, "on the tracker"):
			where = []*host{tracker}
		case strings.HasPrefix(on, "on the others"):
			where = others
		}
		for _, h := range where {
			switch args[2] {
			case "agent":
				terminal, _ := h.typed("exec " + strings.Join(args[1:], " "))
				terminal.written.await(t, " API at ")
				if h != tracker {
					terminal.await("Enter the code:")
					terminal.press(code + "\n")
					terminal.written.await(t, "joined ")
				}
			case "invite":
				terminal, _ := h.typed(strings.Join(args[1:], " "))
				code = shortCode.FindString(terminal.written.await(t, " -code "))
			default:
				h.awaitPool(4)
				if out := h.scagent(args[2:]...).ok(t); args[2] == "submit" && strings.Count(out, "\n") != 4 {
					t.Errorf("%s printed %q; want a line of each of 4", line, out)
				}
			}
		}
	}
	if ran != 5 {
		t.Errorf("%d commands were run; want 5", ran)
	}
}
