package beacon

import (
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestSightingTellsWhyNodeIsNotInPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		next := announcement{node: "n2", boot: "1", name: "two", seq: 1, addr: netip.MustParseAddrPort("10.0.0.2:7")}
		for _, c := range []struct {
			name       string
			here       []string // keys
			there      *codec
			change     func([]byte)
			want       Kind
			anonymous  bool
			knownThere bool
		}{
			{name: "a node that can join", there: testCodec(t, "default"), want: Stranger},
			{name: "a member", there: testCodec(t, "default"), knownThere: true},
			{name: "another cluster", there: testCodec(t, "other"), want: OtherCluster},
			{name: "another cluster with a secret", there: testCodec(t, "other", keyA), want: OtherCluster, anonymous: true},
			{name: "another version", there: testCodec(t, "default"), change: func(b []byte) { b[4] = 9 }, want: OtherVersion, anonymous: true},
			{name: "secret only there", there: testCodec(t, "default", keyA), want: SecretThere, anonymous: true},
			{name: "secret only here", here: []string{keyA}, there: testCodec(t, "default"), want: SecretHere},
			{name: "different secrets", here: []string{keyA}, there: testCodec(t, "default", keyB), want: OtherSecret, anonymous: true},
			{name: "not an announcement", there: testCodec(t, "default"), change: func(b []byte) { b[0] = 0 }},
		} {
			l := newTestReceiver(t, c.here...)
			l.known["n2"] = c.knownThere
			b := c.there.encode(&next)
			if c.change != nil {
				c.change(b)
			}
			l.receive(Packet{Data: b, From: netip.MustParseAddr("10.0.0.2"), TTL: 255})
			got := l.b.Sightings()
			if c.want == 0 {
				if len(got) > 0 {
					t.Errorf("%s: sightings %+v, want none", c.name, got)
				}
				continue
			}
			want := Sighting{Kind: c.want, From: netip.MustParseAddr("10.0.0.2"), At: time.Now()}
			if !c.anonymous {
				want.Node, want.Name, want.Addr = next.node, next.name, next.addr
			}
			if !slices.Equal(got, []Sighting{want}) {
				t.Errorf("%s: sightings %+v, want %+v", c.name, got, want)
			}
			if time.Sleep(sightingAge); len(l.b.Sightings()) > 0 {
				t.Errorf("%s: a node that is silent for %v is still listed", c.name, sightingAge)
			}
		}
	})
}

func TestSightingsAreBounded(t *testing.T) {
	l := newTestReceiver(t)
	other := testCodec(t, "other")
	for i := range 3 * maxSightings {
		a := announcement{node: "n", boot: "1", seq: 1, addr: netip.MustParseAddrPort("10.0.0.2:7")}
		l.receive(Packet{Data: other.encode(&a), From: netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}), TTL: 255})
	}
	if got := l.b.Sightings(); len(got) != maxSightings || got[len(got)-1].From != netip.AddrFrom4([4]byte{10, 0, 0, 3*maxSightings - 1}) {
		t.Errorf("%d sightings up to %v, want the last %d", len(got), got[len(got)-1].From, maxSightings)
	}
}

func TestEchoedAnnouncementsAreCounted(t *testing.T) {
	l := newTestReceiver(t)
	l.announceAt("me", "5", 1, "10.0.0.1:1", "127.0.0.1")
	if s := l.b.Stats(); s.Received != 1 || s.Echoed != 0 {
		t.Errorf("stats after one through loopback: %+v, want Echoed 0", s)
	}
	l.announceAt("me", "5", 1, "10.0.0.1:1", "10.0.0.1")
	if s := l.b.Stats(); s.Received != 2 || s.Echoed != 1 {
		t.Errorf("stats after one through a network interface: %+v, want Echoed 1", s)
	}
}

func TestAnnouncementOverBothFamiliesIsOneSighting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newTestReceiver(t, keyA)
		announce := func(node string, sources ...string) {
			data := testCodec(t, "default", keyB).encode(&announcement{node: node, boot: "1", seq: 1})
			for _, from := range sources {
				l.receive(Packet{Data: data, From: netip.MustParseAddr(from), TTL: 255})
			}
		}
		announce("n2", "10.0.0.2", "fe80::2%eth0")
		announce("n3", "fe80::3%eth0", "10.0.0.3")
		announce("n4", "fe80::4%eth0")

		var got []string
		for _, s := range l.b.Sightings() {
			got = append(got, s.From.String())
		}
		if want := []string{"10.0.0.2", "10.0.0.3", "fe80::4%eth0"}; !slices.Equal(got, want) {
			t.Errorf("the sightings are from %v, want %v", got, want)
		}
	})
}
