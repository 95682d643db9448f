package membership

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/scagent/scagent/test/bounds"
)

var (
	alice = gossipName(testID(1), "1")
	bob   = gossipName(testID(2), "1")
	here  = netip.MustParseAddrPort("10.0.0.3:44201")
)

// testGuard returns a guard with the members alice and bob.
func testGuard(t testing.TB) *guard {
	t.Helper()
	c := DefaultConfig()
	c.ID, c.Boot, c.Advertise = testID(3), "1", here
	conf, err := c.memberlist()
	if err != nil {
		t.Fatal(err)
	}
	return newGuard(conf, func(name string) bool {
		return name == alice || name == bob
	}, func(messageType, string, string, uint32) {})
}

// gossipIP returns the address in gossip of a node, by its name there.
func gossipIP(name string) []byte { return GossipAddr(name[:idChars]).Addr().AsSlice() }

func goodAlive() wireAlive {
	return wireAlive{1, alice, gossipIP(alice), 44201, goldenMetas()["digest.hex"].encode(), goodVsn}
}

func withCRC(b []byte) []byte {
	out := append([]byte{byte(msgCRC)}, binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(b))...)
	return append(out, b...)
}

func edited[T any](v T, edit func(*T)) T {
	edit(&v)
	return v
}

func TestPackets(t *testing.T) {
	g := testGuard(t)
	from := netip.MustParseAddrPort("10.0.0.1:44201")
	ping := wirePing{1, bob, gossipIP(alice), 44201, alice}
	indirect := wireIndirectPing{1, gossipIP(bob), 44201, bob, true, gossipIP(alice), 44201, alice}
	accused := wireAccusation{1, bob, alice}
	suspect := wire(msgSuspect, accused)
	nested := suspect
	for range 1000 {
		if len(nested) > 60000 {
			break
		}
		nested = compound(nested)
	}
	const none = reason("")
	for _, c := range []struct {
		name string
		b    []byte
		want reason
	}{
		{"ping", labelled(wire(msgPing, ping)), none},
		{"ping of another member", labelled(wire(msgPing, edited(ping, func(p *wirePing) { p.SourceAddr, p.SourceNode = gossipIP(bob), bob }))), none},
		{"indirect ping", labelled(wire(msgIndirectPing, indirect)), none},
		{"ack", labelled(wire(msgAck, wireAck{SeqNo: 1})), none},
		{"nack", labelled(wire(msgNack, wireNack{1})), none},
		{"suspect", labelled(suspect), none},
		{"dead", labelled(wire(msgDead, accused)), none},
		{"alive", labelled(wire(msgAlive, goodAlive())), none},
		{"user message", labelled([]byte{byte(msgUser), 1, 2}), none},
		{"compound", labelled(compound(suspect, wire(msgPing, ping))), none},
		{"with checksum", labelled(withCRC(suspect)), none},
		{"compound with checksum", labelled(withCRC(compound(suspect, suspect))), none},

		{"empty", nil, reasonSize},
		{"one byte", []byte{1}, reasonSize},
		{"too long", make([]byte, maxPacketBytes+1), reasonSize},
		{"label only", labelled(nil), reasonForm},
		{"no label", suspect, reasonLabel},
		{"other label", append([]byte{244, 1, 'x'}, suspect...), reasonLabel},
		{"label cut short", []byte{244, 255, 's'}, reasonLabel},
		{"label twice", labelled(labelled(suspect)), reasonType},
		{"wrong checksum", labelled(append([]byte{12, 1, 2, 3, 4}, suspect...)), reasonChecksum},
		{"checksum twice", labelled(withCRC(withCRC(suspect))), reasonType},
		{"push/pull", labelled([]byte{6, 0x80}), reasonType},
		{"compressed", labelled(wire(msgCompress, wireCompress{})), reasonType},
		{"compressed inside", labelled(compound(suspect, wire(msgCompress, wireCompress{}))), reasonType},
		{"compressed under checksum", labelled(withCRC(wire(msgCompress, wireCompress{}))), reasonType},
		{"encrypted", labelled([]byte{10, 0, 0, 0, 0}), reasonType},
		{"nested compound", labelled(compound(compound(suspect))), reasonType},
		{"deeply nested compound", labelled(nested), reasonSize},
		{"255 parts, no bytes", labelled([]byte{7, 255}), reasonForm},
		{"no parts", labelled(compound()), reasonForm},
		{"empty part", labelled(compound(nil)), reasonForm},
		{"part past the end", labelled([]byte{7, 1, 255, 255, 3}), reasonForm},
		{"bytes after the parts", labelled(append(compound(suspect), 0)), reasonForm},
		{"bytes after the message", labelled(append(slices.Clone(suspect), 0)), reasonForm},
		{"cut short", labelled(suspect[:len(suspect)-1]), reasonForm},
		{"not a map", labelled([]byte{3, 0x93, 1, 2, 3}), reasonForm},
		{"huge map", labelled([]byte{3, 0xdf, 255, 255, 255, 255}), reasonForm},
		{"missing field", labelled(wire(msgSuspect, struct{ Node, From string }{bob, alice})), reasonForm},
		{"unknown field", labelled(wire(msgNack, struct{ SeqNo, Extra uint32 }{1, 2})), reasonForm},
		{"field twice", labelled(append([]byte{11, 0x82}, []byte("\xa5SeqNo\x01\xa5SeqNo\x02")...)), reasonForm},
		{"negative number", labelled([]byte("\x0b\x81\xa5SeqNo\xff")), reasonForm},
		{"negative wide number", labelled([]byte("\x0b\x81\xa5SeqNo\xd1\xff\xff")), reasonForm},
		{"number too large", labelled([]byte("\x0b\x81\xa5SeqNo\xcf\x00\x00\x00\x01\x00\x00\x00\x00")), reasonForm},
		{"float", labelled([]byte("\x0b\x81\xa5SeqNo\xca\x3f\x80\x00\x00")), reasonForm},
		{"extension", labelled([]byte("\x0b\x81\xa5SeqNo\xd4\x01\x02")), reasonForm},
		{"time", labelled([]byte("\x0b\x81\xa5SeqNo\xd6\xff\x00\x00\x00\x01")), reasonForm},
		{"list for a number", labelled([]byte("\x0b\x81\xa5SeqNo\x91\x01")), reasonForm},
		{"lists in lists", labelled(append([]byte("\x0b\x81\xa5SeqNo"), bytes.Repeat([]byte{0x91}, 1000)...)), reasonForm},
		{"number as a key", labelled([]byte("\x0b\x81\x01\x01")), reasonForm},
		{"length past the end", labelled([]byte("\x0d\x81\xa5Error\xdb\xff\xff\xff\xff")), reasonType},
		{"list length past the end", labelled([]byte("\x02\x82\xa7Payload\xdd\x7f\xff\xff\xff")), reasonForm},
		{"name length past the end", labelled([]byte("\x03\x81\xa4Node\xdb\xff\xff\xff\xff")), reasonForm},

		{"suspect: incarnation", labelled(wire(msgSuspect, edited(accused, func(a *wireAccusation) { a.Incarnation = 1<<31 + 1 }))), reasonIncarnation},
		{"dead: incarnation", labelled(wire(msgDead, edited(accused, func(a *wireAccusation) { a.Incarnation = math.MaxUint32 }))), reasonIncarnation},
		{"dead: a long name", labelled(wire(msgDead, edited(accused, func(a *wireAccusation) { a.Node = strings.Repeat("a", 1000) }))), reasonName},
		{"dead: name", labelled(wire(msgDead, edited(accused, func(a *wireAccusation) { a.Node = "x" }))), reasonName},
		{"dead: from", labelled(wire(msgDead, edited(accused, func(a *wireAccusation) { a.From = "" }))), reasonName},
		{"alive: incarnation", labelled(wire(msgAlive, edited(goodAlive(), func(a *wireAlive) { a.Incarnation = math.MaxUint32 }))), reasonIncarnation},
		{"alive: no name", labelled(wire(msgAlive, edited(goodAlive(), func(a *wireAlive) { a.Node = "" }))), reasonName},
		{"alive: long name", labelled(wire(msgAlive, edited(goodAlive(), func(a *wireAlive) { a.Node = alice + "0123456789" }))), reasonName},
		{"alive: name with a newline", labelled(wire(msgAlive, edited(goodAlive(), func(a *wireAlive) { a.Node = testID(1) + ".\n" }))), reasonName},
		{"alive: path as name", labelled(wire(msgAlive, edited(goodAlive(), func(a *wireAlive) { a.Node = "../" + alice[3:] }))), reasonName},
		{"alive: port", labelled(wire(msgAlive, edited(goodAlive(), func(a *wireAlive) { a.Port = 0 }))), reasonAddress},
		{"alive: delegate versions", labelled(wire(msgAlive, edited(goodAlive(), func(a *wireAlive) { a.Vsn = []byte{1, 5, 2, 200, 250, 200} }))), reasonVersion},
		{"alive: short versions", labelled(wire(msgAlive, edited(goodAlive(), func(a *wireAlive) { a.Vsn = []byte{1} }))), reasonVersion},
		{"alive: 5 versions", labelled(wire(msgAlive, edited(goodAlive(), func(a *wireAlive) { a.Vsn = goodVsn[:5] }))), reasonVersion},
		{"alive: 7 versions", labelled(wire(msgAlive, edited(goodAlive(), func(a *wireAlive) { a.Vsn = append(slices.Clip(goodVsn), 0) }))), reasonVersion},
		{"alive: minimum version above maximum", labelled(wire(msgAlive, edited(goodAlive(), func(a *wireAlive) { a.Vsn = []byte{5, 1, 2, 0, 0, 0} }))), reasonVersion},
		{"alive: no versions", labelled(wire(msgAlive, edited(goodAlive(), func(a *wireAlive) { a.Vsn = nil }))), reasonVersion},
		{"ping without a source", labelled(wire(msgPing, wirePing{SeqNo: 1, Node: bob, SourceNode: alice})), reasonSource},
		{"ping with the address of another member", labelled(wire(msgPing, edited(ping, func(p *wirePing) { p.SourceAddr = gossipIP(bob) }))), reasonSource},
		{"ping with the address of a third party", labelled(wire(msgPing, edited(ping, func(p *wirePing) { p.SourceAddr = []byte{10, 0, 0, 9} }))), reasonSource},
		{"ping with another source port", labelled(wire(msgPing, edited(ping, func(p *wirePing) { p.SourcePort = 22 }))), reasonSource},
		{"ping without a sender name", labelled(wire(msgPing, edited(ping, func(p *wirePing) { p.SourceNode = "" }))), reasonName},
		{"indirect ping of an unknown node", labelled(wire(msgIndirectPing, edited(indirect, func(p *wireIndirectPing) { p.Node = gossipName(testID(9), "1") }))), reasonTarget},
		{"indirect ping of another address", labelled(wire(msgIndirectPing, edited(indirect, func(p *wireIndirectPing) { p.Target = []byte{127, 0, 0, 1} }))), reasonTarget},
		{"indirect ping of another port", labelled(wire(msgIndirectPing, edited(indirect, func(p *wireIndirectPing) { p.Port = 22 }))), reasonTarget},
		{"indirect ping with the address of a third party", labelled(wire(msgIndirectPing, edited(indirect, func(p *wireIndirectPing) { p.SourceAddr = []byte{10, 0, 0, 9} }))), reasonSource},
	} {
		t.Run(c.name, func(t *testing.T) {
			out, err := g.checkPacket(slices.Clone(c.b), from)
			var got reason
			if err != nil && !errors.As(err, &got) {
				got = "another error"
			}
			if got != c.want {
				t.Fatalf("packet = %v, want %v", err, c.want)
			}
			if err == nil && !bytes.HasPrefix(out, g.label) {
				t.Errorf("label lost: %x", out)
			}
		})
	}
	for k := range 256 {
		if k == int(msgUser) || k == int(msgLabel) {
			continue
		}
		if _, err := g.checkPacket(labelled([]byte{byte(k)}), from); err == nil {
			t.Errorf("a packet with only type byte %d is accepted", k)
		}
	}
}

// In memberlist's format, a node leaves if it declares itself dead. Anybody can forge that, so the
// guard replaces the sender's name. The node then counts as failed, which it can refute.
func TestForgedLeaveBecomesDeadMessage(t *testing.T) {
	g := testGuard(t)
	for _, wrap := range []func([]byte) []byte{
		func(b []byte) []byte { return b },
		func(b []byte) []byte { return compound(b, b) },
		withCRC,
		func(b []byte) []byte { return withCRC(compound(b)) },
	} {
		b := labelled(wrap(wire(msgDead, wireAccusation{7, bob, bob})))
		out, err := g.checkPacket(b, here)
		if err != nil {
			t.Fatal(err)
		}
		body := out[len(g.label):]
		check := func(part []byte) error {
			var m wireAccusation
			_, err := parse(part[1:], &m)
			if err != nil || m.Node != bob || m.From == bob || !validGossipName(m.From) || m.Incarnation != 7 {
				t.Errorf("got %+v, %v", m, err)
			}
			return nil
		}
		if messageType(body[0]) == msgCompound {
			if err := compoundParts(body[1:], check); err != nil {
				t.Error(err)
			}
		} else {
			check(body)
		}
	}
}

func TestLimiter(t *testing.T) {
	now := time.Now()
	l := newLimiter()
	a, b := netip.MustParseAddrPort("10.0.0.1:1"), netip.MustParseAddrPort("10.0.0.1:2")
	count := func(from netip.AddrPort, n int) (let int) {
		for range n {
			if l.allow(from, now) == nil {
				let++
			}
		}
		return let
	}
	if got := count(a, 1000); got != sourceBurst {
		t.Errorf("burst of %d, want %d", got, sourceBurst)
	}
	if got := count(b, 10); got != 10 {
		t.Errorf("%d of 10 packets accepted from another port of the address", got)
	}
	now = now.Add(time.Second)
	if got := count(a, 1000); got != sourceRate {
		t.Errorf("%d accepted after a second, want %d", got, sourceRate)
	}
	now = now.Add(time.Hour)
	total := 0
	for i := range 20000 {
		total += count(netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 1, byte(i >> 8), byte(i)}), 1), 1)
	}
	if total != totalBurst {
		t.Errorf("%d accepted in total, want %d", total, totalBurst)
	}
	if n := l.sources.Len(); n != maxSources {
		t.Errorf("%d sources remembered, want %d", n, maxSources)
	}
}

func FuzzPacket(f *testing.F) {
	ping := wirePing{1, bob, gossipIP(alice), 44201, alice}
	accused := wireAccusation{1, bob, bob}
	for _, b := range [][]byte{
		wire(msgPing, ping), wire(msgDead, accused), wire(msgAlive, goodAlive()),
		withCRC(compound(wire(msgSuspect, accused), wire(msgAck, wireAck{SeqNo: 1}))), {byte(msgUser), 1},
		wire(msgIndirectPing, wireIndirectPing{1, []byte{10, 0, 0, 2}, 44201, bob, true, nil, 0, alice}),
	} {
		f.Add(labelled(b))
	}
	g := testGuard(f)
	f.Fuzz(func(t *testing.T, b []byte) {
		bounds.Input(t, b)
		defer bounds.Check(t)()
		out, err := g.checkPacket(slices.Clone(b), here)
		if err != nil {
			var r reason
			if !errors.As(err, &r) {
				t.Fatalf("error without a reason: %v", err)
			}
			return
		}
		// An accepted packet is accepted again without further changes.
		again, err := g.checkPacket(slices.Clone(out), here)
		if err != nil || !bytes.Equal(out, again) {
			t.Fatalf("second check: %x, %v; first: %x", again, err, out)
		}
		// memberlist finds the same end of the label.
		rest, label, err := memberlist.RemoveLabelHeaderFromPacket(out)
		if err != nil || label != "scagent/2/default" || !bytes.Equal(rest, out[len(g.label):]) {
			t.Fatalf("label %q, rest %x, %v", label, rest, err)
		}
		g.reportSuspicions(out)
		decodeUserMessage(rest[1:])
	})
}

func BenchmarkCheckPacket(b *testing.B) {
	g := testGuard(b)
	packet := labelled(compound(wire(msgPing, wirePing{1, bob, gossipIP(alice), 44201, alice}), wire(msgAlive, goodAlive())))
	b.ReportAllocs()
	for b.Loop() {
		if _, err := g.checkPacket(packet, here); err != nil {
			b.Fatal(err)
		}
	}
}
