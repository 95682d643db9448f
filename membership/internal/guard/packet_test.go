package guard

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

	"github.com/scagent/scagent/test/harness/bounds"
)

var (
	alice = Name(testID(1), "1")
	bob   = Name(testID(2), "1")
	here  = netip.MustParseAddrPort("10.0.0.3:44201")
)

const testLabel = "scagent/2/default"

// testID returns a valid id for a number below 26.
func testID(i int) string { return strings.Repeat("a", IDChars-1) + string(rune('a'+i)) }

// testAddr returns the address in gossip of the node with an id.
func testAddr(id string) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom16([16]byte{0: 0xfd, 15: id[IDChars-1]}), 44201)
}

// testGuard returns a guard with the members alice and bob.
func testGuard() *Guard {
	return &Guard{
		WasCutOff:      func(string) bool { return false },
		Label:          LabelHeader(testLabel),
		Versions:       goodVsn,
		MaxStreamNodes: 12500,
		AddrOf:         testAddr,
		IsMember:       func(name string) bool { return name == alice || name == bob },
		OnPing:         func(string, netip.AddrPort) {},
		OnState:        func(MessageType, string, string, uint32) {},
	}
}

// gossipIP returns the address in gossip of a node, by its name there.
func gossipIP(name string) []byte { return testAddr(name[:IDChars]).Addr().AsSlice() }

func goodAlive() wireAlive {
	return wireAlive{1, alice, gossipIP(alice), 44201, []byte("metadata, which the guard does not read"), goodVsn}
}

func withCRC(b []byte) []byte {
	out := append([]byte{byte(MsgCRC)}, binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(b))...)
	return append(out, b...)
}

func edited[T any](v T, edit func(*T)) T {
	edit(&v)
	return v
}

func TestPackets(t *testing.T) {
	g := testGuard()
	from := netip.MustParseAddrPort("10.0.0.1:44201")
	ping := wirePing{1, bob, gossipIP(alice), 44201, alice}
	indirect := wireIndirectPing{1, gossipIP(bob), 44201, bob, true, gossipIP(alice), 44201, alice}
	accused := wireAccusation{1, bob, alice}
	suspect := wire(MsgSuspect, accused)
	nested := suspect
	for range 1000 {
		if len(nested) > 60000 {
			break
		}
		nested = compound(nested)
	}
	const none = Reason("")
	for _, c := range []struct {
		name string
		b    []byte
		want Reason
	}{
		{"ping", labelled(wire(MsgPing, ping)), none},
		{"ping of another member", labelled(wire(MsgPing, edited(ping, func(p *wirePing) { p.SourceAddr, p.SourceNode = gossipIP(bob), bob }))), none},
		{"indirect ping", labelled(wire(MsgIndirectPing, indirect)), none},
		{"ack", labelled(wire(MsgAck, wireAck{SeqNo: 1})), none},
		{"nack", labelled(wire(MsgNack, wireNack{1})), none},
		{"suspect", labelled(suspect), none},
		{"dead", labelled(wire(MsgDead, accused)), none},
		{"alive", labelled(wire(MsgAlive, goodAlive())), none},
		{"user message", labelled([]byte{byte(MsgUser), 1, 2}), none},
		{"compound", labelled(compound(suspect, wire(MsgPing, ping))), none},
		{"with checksum", labelled(withCRC(suspect)), none},
		{"compound with checksum", labelled(withCRC(compound(suspect, suspect))), none},

		{"empty", nil, ReasonSize},
		{"one byte", []byte{1}, ReasonSize},
		{"too long", make([]byte, MaxPacketBytes+1), ReasonSize},
		{"label only", labelled(nil), ReasonForm},
		{"no label", suspect, ReasonLabel},
		{"other label", append([]byte{244, 1, 'x'}, suspect...), ReasonLabel},
		{"label cut short", []byte{244, 255, 's'}, ReasonLabel},
		{"label twice", labelled(labelled(suspect)), ReasonType},
		{"wrong checksum", labelled(append([]byte{12, 1, 2, 3, 4}, suspect...)), ReasonChecksum},
		{"checksum twice", labelled(withCRC(withCRC(suspect))), ReasonType},
		{"push/pull", labelled([]byte{6, 0x80}), ReasonType},
		{"compressed", labelled(wire(MsgCompress, wireCompress{})), ReasonType},
		{"compressed inside", labelled(compound(suspect, wire(MsgCompress, wireCompress{}))), ReasonType},
		{"compressed under checksum", labelled(withCRC(wire(MsgCompress, wireCompress{}))), ReasonType},
		{"encrypted", labelled([]byte{10, 0, 0, 0, 0}), ReasonType},
		{"nested compound", labelled(compound(compound(suspect))), ReasonType},
		{"deeply nested compound", labelled(nested), ReasonSize},
		{"255 parts, no bytes", labelled([]byte{7, 255}), ReasonForm},
		{"no parts", labelled(compound()), ReasonForm},
		{"empty part", labelled(compound(nil)), ReasonForm},
		{"part past the end", labelled([]byte{7, 1, 255, 255, 3}), ReasonForm},
		{"bytes after the parts", labelled(append(compound(suspect), 0)), ReasonForm},
		{"bytes after the message", labelled(append(slices.Clone(suspect), 0)), ReasonForm},
		{"cut short", labelled(suspect[:len(suspect)-1]), ReasonForm},
		{"not a map", labelled([]byte{3, 0x93, 1, 2, 3}), ReasonForm},
		{"huge map", labelled([]byte{3, 0xdf, 255, 255, 255, 255}), ReasonForm},
		{"missing field", labelled(wire(MsgSuspect, struct{ Node, From string }{bob, alice})), ReasonForm},
		{"unknown field", labelled(wire(MsgNack, struct{ SeqNo, Extra uint32 }{1, 2})), ReasonForm},
		{"field twice", labelled(append([]byte{11, 0x82}, []byte("\xa5SeqNo\x01\xa5SeqNo\x02")...)), ReasonForm},
		{"negative number", labelled([]byte("\x0b\x81\xa5SeqNo\xff")), ReasonForm},
		{"negative wide number", labelled([]byte("\x0b\x81\xa5SeqNo\xd1\xff\xff")), ReasonForm},
		{"number too large", labelled([]byte("\x0b\x81\xa5SeqNo\xcf\x00\x00\x00\x01\x00\x00\x00\x00")), ReasonForm},
		{"float", labelled([]byte("\x0b\x81\xa5SeqNo\xca\x3f\x80\x00\x00")), ReasonForm},
		{"extension", labelled([]byte("\x0b\x81\xa5SeqNo\xd4\x01\x02")), ReasonForm},
		{"time", labelled([]byte("\x0b\x81\xa5SeqNo\xd6\xff\x00\x00\x00\x01")), ReasonForm},
		{"list for a number", labelled([]byte("\x0b\x81\xa5SeqNo\x91\x01")), ReasonForm},
		{"lists in lists", labelled(append([]byte("\x0b\x81\xa5SeqNo"), bytes.Repeat([]byte{0x91}, 1000)...)), ReasonForm},
		{"number as a key", labelled([]byte("\x0b\x81\x01\x01")), ReasonForm},
		{"length past the end", labelled([]byte("\x0d\x81\xa5Error\xdb\xff\xff\xff\xff")), ReasonType},
		{"list length past the end", labelled([]byte("\x02\x82\xa7Payload\xdd\x7f\xff\xff\xff")), ReasonForm},
		{"name length past the end", labelled([]byte("\x03\x81\xa4Node\xdb\xff\xff\xff\xff")), ReasonForm},

		{"suspect: incarnation", labelled(wire(MsgSuspect, edited(accused, func(a *wireAccusation) { a.Incarnation = 1<<31 + 1 }))), ReasonIncarnation},
		{"dead: incarnation", labelled(wire(MsgDead, edited(accused, func(a *wireAccusation) { a.Incarnation = math.MaxUint32 }))), ReasonIncarnation},
		{"dead: a long name", labelled(wire(MsgDead, edited(accused, func(a *wireAccusation) { a.Node = strings.Repeat("a", 1000) }))), ReasonName},
		{"dead: name", labelled(wire(MsgDead, edited(accused, func(a *wireAccusation) { a.Node = "x" }))), ReasonName},
		{"dead: from", labelled(wire(MsgDead, edited(accused, func(a *wireAccusation) { a.From = "" }))), ReasonName},
		{"alive: incarnation", labelled(wire(MsgAlive, edited(goodAlive(), func(a *wireAlive) { a.Incarnation = math.MaxUint32 }))), ReasonIncarnation},
		{"alive: no name", labelled(wire(MsgAlive, edited(goodAlive(), func(a *wireAlive) { a.Node = "" }))), ReasonName},
		{"alive: long name", labelled(wire(MsgAlive, edited(goodAlive(), func(a *wireAlive) { a.Node = alice + "0123456789" }))), ReasonName},
		{"alive: name with a newline", labelled(wire(MsgAlive, edited(goodAlive(), func(a *wireAlive) { a.Node = testID(1) + ".\n" }))), ReasonName},
		{"alive: path as name", labelled(wire(MsgAlive, edited(goodAlive(), func(a *wireAlive) { a.Node = "../" + alice[3:] }))), ReasonName},
		{"alive: port", labelled(wire(MsgAlive, edited(goodAlive(), func(a *wireAlive) { a.Port = 0 }))), ReasonAddress},
		{"alive: delegate versions", labelled(wire(MsgAlive, edited(goodAlive(), func(a *wireAlive) { a.Vsn = []byte{1, 5, 2, 200, 250, 200} }))), ReasonVersion},
		{"alive: short versions", labelled(wire(MsgAlive, edited(goodAlive(), func(a *wireAlive) { a.Vsn = []byte{1} }))), ReasonVersion},
		{"alive: 5 versions", labelled(wire(MsgAlive, edited(goodAlive(), func(a *wireAlive) { a.Vsn = goodVsn[:5] }))), ReasonVersion},
		{"alive: 7 versions", labelled(wire(MsgAlive, edited(goodAlive(), func(a *wireAlive) { a.Vsn = append(slices.Clip(goodVsn), 0) }))), ReasonVersion},
		{"alive: minimum version above maximum", labelled(wire(MsgAlive, edited(goodAlive(), func(a *wireAlive) { a.Vsn = []byte{5, 1, 2, 0, 0, 0} }))), ReasonVersion},
		{"alive: no versions", labelled(wire(MsgAlive, edited(goodAlive(), func(a *wireAlive) { a.Vsn = nil }))), ReasonVersion},
		{"ping without a source", labelled(wire(MsgPing, wirePing{SeqNo: 1, Node: bob, SourceNode: alice})), ReasonSource},
		{"ping with the address of another member", labelled(wire(MsgPing, edited(ping, func(p *wirePing) { p.SourceAddr = gossipIP(bob) }))), ReasonSource},
		{"ping with the address of a third party", labelled(wire(MsgPing, edited(ping, func(p *wirePing) { p.SourceAddr = []byte{10, 0, 0, 9} }))), ReasonSource},
		{"ping with another source port", labelled(wire(MsgPing, edited(ping, func(p *wirePing) { p.SourcePort = 22 }))), ReasonSource},
		{"ping without a sender name", labelled(wire(MsgPing, edited(ping, func(p *wirePing) { p.SourceNode = "" }))), ReasonName},
		{"indirect ping of an unknown node", labelled(wire(MsgIndirectPing, edited(indirect, func(p *wireIndirectPing) { p.Node = Name(testID(9), "1") }))), ReasonTarget},
		{"indirect ping of another address", labelled(wire(MsgIndirectPing, edited(indirect, func(p *wireIndirectPing) { p.Target = []byte{127, 0, 0, 1} }))), ReasonTarget},
		{"indirect ping of another port", labelled(wire(MsgIndirectPing, edited(indirect, func(p *wireIndirectPing) { p.Port = 22 }))), ReasonTarget},
		{"indirect ping with the address of a third party", labelled(wire(MsgIndirectPing, edited(indirect, func(p *wireIndirectPing) { p.SourceAddr = []byte{10, 0, 0, 9} }))), ReasonSource},
	} {
		t.Run(c.name, func(t *testing.T) {
			out, err := g.CheckPacket(slices.Clone(c.b), from)
			var got Reason
			if err != nil && !errors.As(err, &got) {
				got = "another error"
			}
			if got != c.want {
				t.Fatalf("packet = %v, want %v", err, c.want)
			}
			if err == nil && !bytes.HasPrefix(out, g.Label) {
				t.Errorf("label lost: %x", out)
			}
		})
	}
	for k := range 256 {
		if k == int(MsgUser) || k == int(MsgLabel) {
			continue
		}
		if _, err := g.CheckPacket(labelled([]byte{byte(k)}), from); err == nil {
			t.Errorf("a packet with only type byte %d is accepted", k)
		}
	}
}

// In memberlist's format, a node leaves if it declares itself dead. Anybody can forge that, so the
// guard replaces the sender's name. The node then counts as failed, which it can refute.
func TestForgedLeaveBecomesDeadMessage(t *testing.T) {
	g := testGuard()
	for _, wrap := range []func([]byte) []byte{
		func(b []byte) []byte { return b },
		func(b []byte) []byte { return compound(b, b) },
		withCRC,
		func(b []byte) []byte { return withCRC(compound(b)) },
	} {
		b := labelled(wrap(wire(MsgDead, wireAccusation{7, bob, bob})))
		out, err := g.CheckPacket(b, here)
		if err != nil {
			t.Fatal(err)
		}
		body := out[len(g.Label):]
		check := func(part []byte) error {
			var m wireAccusation
			_, err := parse(part[1:], &m)
			if err != nil || m.Node != bob || m.From == bob || !ValidName(m.From) || m.Incarnation != 7 {
				t.Errorf("got %+v, %v", m, err)
			}
			return nil
		}
		if MessageType(body[0]) == MsgCompound {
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
	l := NewLimiter()
	a, b := netip.MustParseAddrPort("10.0.0.1:1"), netip.MustParseAddrPort("10.0.0.1:2")
	count := func(from netip.AddrPort, n int) (let int) {
		for range n {
			if l.Allow(from, now) == nil {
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
		wire(MsgPing, ping), wire(MsgDead, accused), wire(MsgAlive, goodAlive()),
		withCRC(compound(wire(MsgSuspect, accused), wire(MsgAck, wireAck{SeqNo: 1}))), {byte(MsgUser), 1},
		wire(MsgIndirectPing, wireIndirectPing{1, []byte{10, 0, 0, 2}, 44201, bob, true, nil, 0, alice}),
	} {
		f.Add(labelled(b))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		bounds.Input(t, b)
		defer bounds.Check(t)()
		g := testGuard()
		out, err := g.CheckPacket(slices.Clone(b), here)
		if err != nil {
			if _, ok := errors.AsType[Reason](err); !ok {
				t.Fatalf("error without a reason: %v", err)
			}
			return
		}
		// An accepted packet is accepted again without further changes.
		again, err := g.CheckPacket(slices.Clone(out), here)
		if err != nil || !bytes.Equal(out, again) {
			t.Fatalf("second check: %x, %v; first: %x", again, err, out)
		}
		// memberlist finds the same end of the label.
		rest, label, err := memberlist.RemoveLabelHeaderFromPacket(out)
		if err != nil || label != testLabel || !bytes.Equal(rest, out[len(g.Label):]) {
			t.Fatalf("label %q, rest %x, %v", label, rest, err)
		}
		// The removal of echoes leaves an acceptable packet, or nothing.
		g.ObserveSent(out)
		if rest, err := g.CheckPacket(slices.Clone(out), here); err != nil || len(rest) > len(out) {
			t.Fatalf("without echoes: %x, %v; with them: %x", rest, err, out)
		}
	})
}

func BenchmarkCheckPacket(b *testing.B) {
	g := testGuard()
	packet := labelled(compound(wire(MsgPing, wirePing{1, bob, gossipIP(alice), 44201, alice}), wire(MsgAlive, goodAlive())))
	b.ReportAllocs()
	for b.Loop() {
		if _, err := g.CheckPacket(packet, here); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkGuardPacket(b *testing.B) {
	g := testGuard()
	alive := wire(MsgAlive, goodAlive())
	packet := labelled(compound(alive, alive, alive, wire(MsgPing, wirePing{1, bob, gossipIP(alice), 44201, alice})))
	from := netip.MustParseAddrPort("10.0.0.1:44201")
	b.SetBytes(int64(len(packet)))
	b.ReportAllocs()
	for b.Loop() {
		if _, err := g.CheckPacket(packet, from); err != nil {
			b.Fatal(err)
		}
	}
}
