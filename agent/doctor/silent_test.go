package doctor

import (
	"net/netip"
	"strings"
	"testing"
)

func TestSilentMemberGetsNoAdviceForStrangers(t *testing.T) {
	for _, c := range []struct {
		name        string
		peer        Peer
		want, wrong string
	}{
		{"paused agent", Peer{Member: true, Answer: Answer{What: NotAgent, Err: errSilent}}, "suspended", "isn't scagent"},
		{"ended member pool", Peer{Pool: true, Failed: true, Answer: Answer{What: Refused}}, "scagent keep", "scagent agent"},
		{"member pool on a lost host", Peer{Pool: true, Failed: true, Answer: Answer{What: NoHost}}, "start that host", "force-leave"},
	} {
		c.peer.Name = "pool"
		c.peer.At = netip.MustParseAddrPort("10.0.0.2:44202")

		said := ""
		for _, f := range Judge(&Here{Others: 1}, []Peer{c.peer}) {
			said += f.Text + "; " + f.Remedy + "\n"
		}
		if !strings.Contains(said, c.want) || strings.Contains(said, c.wrong) {
			t.Errorf("%s: the findings are %q; want %q, and not %q", c.name, said, c.want, c.wrong)
		}
	}
}
