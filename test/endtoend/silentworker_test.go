//go:build integration && linux

package endtoend

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/test/harness/suite"
)

// silence drops all packets to and from a host, and informs no sender, as if a cable were pulled.
// heard ends that.
func (h *host) silence() {
	h.lab.t.Helper()
	need(h.lab.t, "nft")
	h.nft("table inet silent {\n chain in {\n  type filter hook input priority -300\n  iifname != lo drop\n }\n" +
		" chain out {\n  type filter hook output priority -300\n  oifname != lo drop\n }\n}\n")
}

func (h *host) heard() { h.nft("delete table inet silent\n") }

func (h *host) nft(rules string) {
	h.lab.t.Helper()
	cmd := h.Command("nft", "-f", "-")
	cmd.Stdin = strings.NewReader(rules)
	if out, err := cmd.CombinedOutput(); err != nil {
		h.lab.t.Fatalf("nft: %v\n%s", err, out)
	}
}

// The host that runs a task is cut off, and the master gets no error from the network.
func TestATaskOfASilentWorkerRunsElsewhere(t *testing.T) {
	suite.Long(t)
	t.Parallel()
	l := newLab(t)
	const rounds = 20
	hosts := l.hosts(4)
	master := hosts[0].agent("-name", "m", "-role", "master")
	workers := map[string]*agent{}
	all := []*agent{master}
	for i, h := range hosts[1:] {
		a := h.launch("-name", "w"+string(rune('1'+i)))
		workers[a.up().name] = a
		all = append(all, a)
	}
	assemble(t, patience, all...)
	var times []time.Duration
	for range rounds {
		p := master.begin("submit", "-q", "-dir", l.dir, "-shell", noteStart+`test $SCAGENT_ATTEMPT = 1 && sleep 3600; true`)
		first := l.starts(t, 1)[0]
		silent := time.Now()
		workers[first.worker].host.silence()
		again := l.starts(t, 2)[1]
		if times = append(times, again.at.Sub(silent)); again.worker == first.worker || again.number != "2" {
			t.Errorf("the task started as %v and then %v; want it on another worker", first, again)
		}
		p.await().want(t, 0, "")
		workers[first.worker].host.heard()
		assemble(t, reunion, all...)
		l.remove("starts")
	}
	slices.Sort(times)
	t.Logf("after %s at the soonest, %s on median", times[0], times[len(times)/2])
	took(t, "a task of a silent worker runs again", times[len(times)-1])
}
