package doctor

import (
	"errors"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/beacon"
)

func TestJudgeFindsCause(t *testing.T) {
	at := netip.MustParseAddrPort("10.0.0.2:44201")
	node := Answer{What: Node}
	for _, c := range []struct {
		name string
		here Here
		peer Peer
		want api.Cause // empty: none
	}{
		{"a member that is well", Here{Others: 1}, Peer{Member: true, Answer: node, MTU: GossipBytes}, ""},
		{"a node that is about to join", Here{Others: 1, Multicast: true}, Peer{Heard: beacon.Stranger, Answer: node}, ""},
		{"no multicast", Here{Multicast: true}, Peer{Answer: node}, api.CauseMulticast},
		{"packets unanswered", Here{Others: 1}, Peer{Member: true, Answer: node, UDP: errors.New("timeout")}, api.CauseUDP},
		{"large packets lost", Here{Others: 1}, Peer{Member: true, Answer: node, UDP: errors.New("timeout"), MTU: 1280}, api.CauseMTU},
		{"too old", Here{}, Peer{Answer: node, Member: true, TooOld: true}, api.CauseVersion},
		{"a host that answers, and its port not", Here{}, Peer{MTU: GossipBytes, Answer: Answer{What: NoAnswer}}, api.CauseTCP},
		{"a node that announces itself behind a closed port", Here{}, Peer{Heard: beacon.Stranger, Answer: Answer{What: NoAnswer}}, api.CauseTCP},
		{"a host that does not answer", Here{}, Peer{Answer: Answer{What: NoAnswer}}, api.CauseNoHost},
		{"a certificate that is not valid", Here{}, Peer{Answer: Answer{What: Expired}}, api.CauseClock},
		{"a clock two minutes ahead", Here{Others: 1}, Peer{Member: true, Answer: Answer{What: Node, Dated: true, Ahead: 2 * time.Minute}}, api.CauseClock},
		{"a clock seconds ahead", Here{Others: 1}, Peer{Member: true, Answer: Answer{What: Node, Dated: true, Ahead: 3 * time.Second}}, ""},
		{"another cluster", Here{}, Peer{Answer: node, Cluster: membership.ErrCluster}, api.CauseCluster},
		{"a worker with a full disk", Here{Others: 1}, Peer{Member: true, Answer: node, Reason: "disk-full"}, "disk-full"},
		{"a secret there", Here{}, Peer{Answer: Answer{What: Secured}}, api.CauseSecretHere},
		{"certificates of another authority", Here{PKI: true}, Peer{Answer: Answer{What: OtherSecret}}, api.CauseSecret},
		{"hung up by a node of the LAN", Here{}, Peer{Heard: beacon.Stranger, Answer: Answer{What: HangsUp}}, api.CauseFarAway},
		{"a container of this host", Here{}, Peer{Heard: beacon.Stranger, Answer: Answer{What: NotAllowed, Err: errors.New("not on the LAN; to go further, use a secret")}}, api.CauseFarAway},
		{"hung up", Here{}, Peer{Answer: Answer{What: HangsUp}}, api.CauseStranger},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.peer.At = at
			got := Judge(&c.here, []Peer{c.peer})
			if c.want == "" && len(got) == 0 {
				return
			}
			if len(got) != 1 || got[0].Cause != c.want || got[0].Addr != at.String() || got[0].Text == "" || got[0].Remedy == "" {
				t.Fatalf("Judge = %+v, want the cause %q", got, c.want)
			}
			if text := got[0].Text + got[0].Remedy; strings.Contains(text, "secret") != (c.want == api.CauseSecretHere || c.want == api.CauseSecret) {
				t.Errorf("finding %+v; want a secret to be named only where there is one", got[0])
			}
		})
	}
}

func TestJudgeSortsByImportance(t *testing.T) {
	got := Judge(&Here{Port: 1, Deaf: true, Open: "open it", CertificateEnd: time.Now(), Unfit: "disk-full", Worker: true, Unavailable: true}, []Peer{
		{At: netip.MustParseAddrPort("10.0.0.2:1"), Heard: beacon.OtherCluster}, {At: netip.MustParseAddrPort("10.0.0.3:1"), Heard: beacon.SecretThere},
	})
	var causes []string
	for _, f := range got {
		causes = append(causes, string(f.Cause))
	}
	if s := strings.Join(causes, " "); s != "certificate secret-missing udp-blocked cluster disk-full unavailable" {
		t.Errorf("causes are %s", s)
	}
	if alone := Judge(&Here{Multicast: true}, nil); len(alone) != 1 || alone[0].Cause != api.CauseAlone {
		t.Errorf("without others, Judge = %+v", alone)
	}
}

func TestUserBesideRootsAgentIsToldAboutSudo(t *testing.T) {
	own := netip.MustParseAddr("10.0.0.1")
	p := Pairing{Own: Addresses{own}, IsReplaceable: true, IsShutOut: true}

	if got := p.Advice(beacon.OtherSecret, own); !strings.Contains(got, "sudo") || !strings.Contains(got, "-api-group") || strings.Contains(got, "invite") {
		t.Errorf("the advice for this host is %q", got)
	}
	if got := p.Advice(beacon.OtherSecret, own.Next()); !strings.Contains(got, "invite") {
		t.Errorf("the advice for another host is %q", got)
	}
}
