//go:build integration && linux

package endtoend

import (
	"crypto/rand"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/test/harness/suite"
)

// sentBytes returns how many bytes the first interface of the host has sent.
func (h *host) sentBytes() int {
	h.lab.t.Helper()
	n, err := strconv.Atoi(strings.TrimSpace(h.sh(`awk '$1 == "eth0:" { print $10 }' /proc/net/dev`).ok(h.lab.t)))
	if err != nil {
		h.lab.t.Fatal(err)
	}
	return n
}

// Each host has 100 Mbit/s in each direction. The times are only logged, because the machine may be busy.
func TestOneFileReachesSixteenHosts(t *testing.T) {
	suite.Long(t)
	need(t, "tc", "awk")
	const workers, size = 16, 128 << 20
	const limit = "tc qdisc add dev %s root tbf rate 100mbit burst 128kb latency 20ms"
	l := newLab(t)
	var hosts []*host
	for range 1 + workers {
		hosts = append(hosts, l.host())
	}
	bridge := l.connect("10.77.0", hosts...)
	var agents []*agent
	for i, h := range hosts {
		h.sh(fmt.Sprintf(limit, "eth0")).ok(t)
		bridge.sh(fmt.Sprintf(limit, fmt.Sprint("port", i))).ok(t)
		role := map[bool]string{true: "master", false: "worker"}[i == 0]
		agents = append(agents, h.agent("-name", fmt.Sprint("h", i), "-role", role, "-state-dir", fmt.Sprintf("%s/state%d", l.dir, i)))
	}
	assemble(t, patience, agents...)
	master := agents[0]

	// send sends new contents, and returns how long that took, how often the master sent them, and how many hosts got them.
	send := func(round string, meanwhile func(), target ...string) (took time.Duration, copies float64, got int) {
		data := make([]byte, size)
		rand.Read(data) // of contents like earlier ones, only the difference would travel

		path, before := l.file("in", string(data)), master.host.sentBytes()
		want := strings.Fields(master.host.sh("cksum " + path).ok(t))[0]
		p := master.begin("submit", append(target, "-in", path, "--", "cksum", "in")...)
		meanwhile()
		select {
		case <-p.done:
		case <-time.After(10 * patience):
		}
		r := p.await()
		took, copies, got = r.took, float64(master.host.sentBytes()-before)/size, strings.Count(r.stdout, want+" "+strconv.Itoa(size))
		t.Logf("%s: %d hosts got the file in %.1f s, and the master sent it %.2f times", round, got, took.Seconds(), copies)
		return took, copies, got
	}
	one, _, got := send("one host", func() {}, "-on", "h1")
	if got != 1 {
		t.Fatal("one host did not get the file")
	}
	all, copies, got := send("all hosts", func() {}, "-all")
	t.Logf("all hosts take %.2f times as long as one", all.Seconds()/one.Seconds())
	if got != workers || copies > 3 {
		t.Errorf("want %d hosts, and at most 3 times the file", workers)
	}
	var before []int
	for _, h := range hosts {
		before = append(before, h.sentBytes())
	}
	// The time of this round includes a minute in which submit waits for the killed host.
	_, copies, got = send("one is killed", func() {
		eventually(t, 5*patience, "a worker has passed on a third of the file", func() (bool, any) {
			time.Sleep(time.Second)
			for i := 1; i <= workers; i++ {
				if hosts[i].sentBytes()-before[i] > size/3 {
					agents[i].kill()
					return true, nil
				}
			}
			return false, nil
		})
	}, "-all")
	if got != workers-1 || copies > 3 {
		t.Errorf("want %d hosts, and at most 3 times the file", workers-1)
	}
}
