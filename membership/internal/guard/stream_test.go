package guard

import (
	"bytes"
	"errors"
	"io"
	"math"
	"net"
	"slices"
	"testing"
	"testing/iotest"
	"time"

	"github.com/scagent/scagent/test/harness/bounds"
)

// fakeConn reads from a Reader.
type fakeConn struct {
	net.Conn
	io.Reader
	closed bool
}

func (c *fakeConn) Read(b []byte) (int, error) { return c.Reader.Read(b) }
func (c *fakeConn) Close() error               { c.closed = true; return nil }

func (c *fakeConn) SetDeadline(time.Time) error { return nil }

func goodState() wireState {
	a := goodAlive()
	return wireState{Name: a.Node, Addr: a.Addr, Port: a.Port, Meta: a.Meta, Incarnation: 1, State: stateAlive, Vsn: a.Vsn}
}

func pushPull(state []byte, nodes ...wireState) []byte {
	b := wire(MsgPushPull, wireHeader{Nodes: len(nodes), UserStateLen: len(state), Join: true})
	for _, n := range nodes {
		b = append(b, msgpack(n)...)
	}
	return append(b, state...)
}

// readGuarded reads b through a guarded stream and returns the output.
func readGuarded(t testing.TB, b []byte, dialed bool, readers ...func(io.Reader) io.Reader) (out []byte, refused Reason, err error) {
	t.Helper()
	var r io.Reader = bytes.NewReader(b)
	for _, wrap := range readers {
		r = wrap(r)
	}
	var n Counters
	s := newStream(&fakeConn{Reader: r}, testGuard(), &n, dialed)
	s.limit(time.Minute)
	defer s.Close()
	out, err = io.ReadAll(s)
	for r := range n.by {
		refused = Reason(r)
	}
	return out, refused, err
}

func TestStreams(t *testing.T) {
	node := goodState()
	dead := edited(node, func(s *wireState) { s.State, s.Name = stateDead, bob })
	ping := wire(MsgPing, wirePing{1, bob, gossipIP(alice), 44201, alice})
	const none = Reason("")
	for _, c := range []struct {
		name   string
		b      []byte
		dialed bool
		want   Reason
	}{
		{"push/pull", labelled(pushPull(nil, node, dead)), false, none},
		{"push/pull with many nodes", labelled(pushPull(nil, slices.Repeat([]wireState{node}, 1000)...)), false, none},
		{"push/pull with state", labelled(pushPull([]byte("abc"), node)), false, none},
		{"push/pull without nodes", labelled(pushPull(nil)), false, none},
		{"ping", labelled(ping), false, none},
		{"response: push/pull", pushPull(nil, node), true, none},
		{"response: ack", wire(MsgAck, wireAck{SeqNo: 1}), true, none},
		{"response: error", wire(MsgErr, struct{ Error string }{"no"}), true, none},

		{"empty", nil, false, none},
		{"label only", labelled(nil), false, none},
		{"no label", pushPull(nil, node), false, ReasonLabel},
		{"other label", append([]byte{244, 3, 'x', 'y', 'z'}, ping...), false, ReasonLabel},
		{"HTTP", []byte("GET / HTTP/1.1\r\n\r\n"), false, ReasonLabel},
		{"compressed", labelled(wire(MsgCompress, wireCompress{})), false, ReasonType},
		{"encrypted", labelled([]byte{10, 1, 0x3f, 0xff, 0xff}), false, ReasonType},
		{"user message of 20 MiB", labelled(wire(MsgUser, wireUserHeader{20 << 20})), false, ReasonStreamLimits},
		{"unexpected ack", labelled(wire(MsgAck, wireAck{})), false, ReasonType},
		{"response: compressed", wire(MsgCompress, wireCompress{}), true, ReasonType},
		{"response: user message", wire(MsgUser, wireUserHeader{1}), true, ReasonType},
		{"nodes: a million", labelled(wire(MsgPushPull, wireHeader{Nodes: 1 << 20})), false, ReasonStreamLimits},
		{"nodes: 2^63", labelled([]byte("\x06\x83\xa4Join\xc3\xa5Nodes\xcf\x80\x00\x00\x00\x00\x00\x00\x00\xacUserStateLen\x00")), false, ReasonStreamForm},
		{"nodes: -1", labelled(wire(MsgPushPull, wireHeader{Nodes: -1})), false, ReasonStreamForm},
		{"response: a million nodes", wire(MsgPushPull, wireHeader{Nodes: 1 << 20}), true, ReasonStreamLimits},
		{"state: 20 MiB", labelled(wire(MsgPushPull, wireHeader{UserStateLen: 20 << 20})), false, ReasonStreamLimits},
		{"state: -1", labelled(wire(MsgPushPull, wireHeader{UserStateLen: -1})), false, ReasonStreamForm},
		{"node: versions", labelled(pushPull(nil, node, edited(node, func(s *wireState) { s.Vsn = []byte{1, 5, 2, 200, 250, 200} }))), false, ReasonVersion},
		{"node: name", labelled(pushPull(nil, edited(node, func(s *wireState) { s.Name = "evil\x1b[2J" }))), false, ReasonName},
		{"node: huge metadata", labelled(pushPull(nil, edited(node, func(s *wireState) { s.Meta = make([]byte, 60000) }))), false, ReasonStreamForm},
		{"node: state", labelled(pushPull(nil, edited(node, func(s *wireState) { s.State = 4 }))), false, ReasonStreamForm},
		{"node: lists in lists", append(labelled(wire(MsgPushPull, wireHeader{Nodes: 1})), append([]byte("\x87\xa4Name"), bytes.Repeat([]byte{0x91}, 2000)...)...), false, ReasonStreamForm},
		{"node: not a map", append(labelled(wire(MsgPushPull, wireHeader{Nodes: 1})), 0x93, 1, 2, 3), false, ReasonStreamForm},
	} {
		t.Run(c.name, func(t *testing.T) {
			out, refused, err := readGuarded(t, c.b, c.dialed)
			if refused != c.want {
				t.Fatalf("rejected for %v (%v), want %v", refused, err, c.want)
			}
			if c.want == none && !bytes.Equal(out, c.b) {
				t.Errorf("out: %x, in: %x", out, c.b)
			}
			// The same input, one byte at a time.
			slow, refused, _ := readGuarded(t, c.b, c.dialed, iotest.OneByteReader)
			if refused != c.want || !bytes.Equal(slow, out) {
				t.Errorf("byte by byte: rejected for %v after %d bytes, at once: %d bytes", refused, len(slow), len(out))
			}
			// Input after the message is not read.
			if c.want == none && len(out) > len(testGuard().Label) {
				if more, _, _ := readGuarded(t, append(slices.Clone(c.b), "more"...), c.dialed); !bytes.Equal(more, out) {
					t.Errorf("%d bytes were read after the message", len(more)-len(out))
				}
			}
		})
	}
}

func TestInvalidPushPullEntriesAreNeutralized(t *testing.T) {
	for _, c := range []struct {
		name     string
		in, want func(*wireState)
	}{
		{"left", func(s *wireState) { s.State = stateLeft }, func(s *wireState) { s.State = stateDead }},
		{"dead", func(s *wireState) { s.State = stateDead }, func(s *wireState) { s.State = stateDead }},
		{"suspect with the highest incarnation",
			func(s *wireState) { s.State, s.Incarnation = stateSuspect, math.MaxUint32 },
			func(s *wireState) { s.State, s.Incarnation = stateSuspect, 0 }},
		{"left with the highest incarnation",
			func(s *wireState) { s.State, s.Incarnation = stateLeft, math.MaxUint32 },
			func(s *wireState) { s.State, s.Incarnation = stateDead, 0 }},
		{"alive with the highest incarnation",
			func(s *wireState) { s.Incarnation = math.MaxUint32 },
			func(s *wireState) { s.Incarnation = 1 }},
	} {
		out, refused, err := readGuarded(t, labelled(pushPull(nil, edited(goodState(), c.in), goodState())), false)
		if err != nil || refused != "" {
			t.Fatalf("%s: %v, %v", c.name, refused, err)
		}
		if want := labelled(pushPull(nil, edited(goodState(), c.want), goodState())); !bytes.Equal(out, want) {
			t.Errorf("%s: got %x, want %x", c.name, out, want)
		}
	}
}

func FuzzStream(f *testing.F) {
	f.Add(labelled(pushPull([]byte("abc"), goodState(), goodState())), false)
	f.Add(pushPull(nil, goodState()), true)
	f.Add(wire(MsgAck, wireAck{SeqNo: 1}), true)
	f.Add(labelled(wire(MsgPing, wirePing{1, bob, gossipIP(alice), 44201, alice})), false)
	f.Fuzz(func(t *testing.T, b []byte, dialed bool) {
		bounds.Input(t, b)
		defer bounds.Check(t)()
		out, refused, err := readGuarded(t, b, dialed)
		if refused == "" && err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Fatalf("error without a reason: %v", err)
		}
		if len(out) > len(b) {
			t.Fatalf("%d bytes out of %d", len(out), len(b))
		}
		slow, slowRefused, _ := readGuarded(t, b, dialed, iotest.OneByteReader)
		if !bytes.Equal(out, slow) || refused != slowRefused {
			t.Fatalf("byte by byte: %x %v, at once: %x %v", slow, slowRefused, out, refused)
		}
	})
}
