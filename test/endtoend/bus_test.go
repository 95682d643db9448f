//go:build integration && linux

package endtoend

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/test/harness/suite"
)

// lose makes a host drop a percentage of the packets that it receives.
func (h *host) lose(percent int) {
	h.lab.t.Helper()
	need(h.lab.t, "nft")
	h.nft(fmt.Sprintf("table inet lossy {\n chain in {\n  type filter hook input priority -300\n  iifname lo accept\n  numgen random mod 100 < %d drop\n }\n}\n", percent))
}

// Events to all hosts and requests arrive although each host drops a tenth of the packets that it
// receives, over UDP and TCP.
func TestEventsOverANetworkThatLosesPackets(t *testing.T) {
	suite.Long(t)
	l := newLab(t)
	const events = 40
	var agents []*agent
	var monitors []*process
	for i, h := range l.hosts(6) {
		agents = append(agents, h.launch("-name", fmt.Sprint("n", i)))
	}
	for _, a := range agents {
		a.up()
	}
	assemble(t, patience, agents...)
	for _, a := range agents {
		monitors = append(monitors, a.begin("monitor", "-json", "probe", "tick"))
	}
	eventually(t, patience, "all monitors print", func() (bool, any) {
		agents[0].call("event", "probe").ok(t)
		for _, m := range monitors {
			if m.out.String() == "" {
				return false, nil
			}
		}
		return true, nil
	})
	for _, a := range agents {
		a.host.lose(10)
	}
	var want []string
	for i := range events {
		want = append(want, fmt.Sprint(i))
		agents[1].call("event", "tick", fmt.Sprint(i)).ok(t)
	}
	for n, m := range monitors {
		m.out.await(t, "tick", fmt.Sprintf(`"data":%d}`, events-1))
		var got []string
		for line := range strings.Lines(m.out.String()) {
			if e := decode[api.Event](t, line); e.Event == "tick" {
				b, err := e.Data.MarshalJSON()
				if err != nil || e.From != "n1" {
					t.Errorf("n%d got %s: %v", n, line, err)
				}
				got = append(got, string(b))
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("n%d printed %v; want each of %d once and in order", n, got, events)
		}
	}
	for range 5 {
		// No program handles these requests, but each node must say so.
		r := agents[2].call("event", "-request", "-timeout", "20s", "who")
		if n := strings.Count(r.stderr, "nothing on that host answers this request"); n != len(agents) || r.status != 1 {
			t.Errorf("a request to all ended with %d, stderr:\n%s\nwant a line for each", r.status, r.stderr)
		}
	}
}
