package membership

import (
	"bytes"
	"encoding/binary"
	"net/netip"

	"github.com/hashicorp/go-msgpack/v2/codec"

	"github.com/scagent/scagent/membership/internal/guard"
)

var (
	alice = guard.Name(testID(1), "1")
	bob   = guard.Name(testID(2), "1")
	here  = netip.MustParseAddrPort("10.0.0.3:44201")
)

// gossipIP returns the address in gossip of a node, by its name there.
func gossipIP(name string) []byte { return GossipAddr(name[:guard.IDChars]).Addr().AsSlice() }

func goodAlive() wireAlive {
	return wireAlive{1, alice, gossipIP(alice), 44201, goldenMetas()["digest.hex"].encode(), goodVsn}
}

func edited[T any](v T, edit func(*T)) T {
	edit(&v)
	return v
}

// memberlist's messages, for encoding them in tests.
type (
	wirePing struct {
		SeqNo      uint32
		Node       string
		SourceAddr []byte `codec:",omitempty"`
		SourcePort uint16 `codec:",omitempty"`
		SourceNode string `codec:",omitempty"`
	}
	wireIndirectPing struct {
		SeqNo      uint32
		Target     []byte
		Port       uint16
		Node       string
		Nack       bool
		SourceAddr []byte `codec:",omitempty"`
		SourcePort uint16 `codec:",omitempty"`
		SourceNode string `codec:",omitempty"`
	}
	wireAck struct {
		SeqNo   uint32
		Payload []byte
	}
	wireAccusation struct {
		Incarnation uint32
		Node, From  string
	}
	wireAlive struct {
		Incarnation uint32
		Node        string
		Addr        []byte
		Port        uint16
		Meta        []byte
		Vsn         []uint8
	}
	wireHeader struct {
		Nodes        int
		UserStateLen int
		Join         bool
	}
	wireUserHeader struct{ UserMsgLen int }
	wireState      struct {
		Name        string
		Addr        []byte
		Port        uint16
		Meta        []byte
		Incarnation uint32
		State       int
		Vsn         []uint8
	}
	wireCompress struct {
		Algo uint8
		Buf  []byte
	}
)

// The states of a node in a push/pull.
const (
	stateAlive = iota
	stateSuspect
	stateDead
	stateLeft
)

func msgpack(v any) []byte {
	var b bytes.Buffer
	if err := codec.NewEncoder(&b, &codec.MsgpackHandle{}).Encode(v); err != nil {
		panic(err)
	}
	return b.Bytes()
}

func wire(k guard.MessageType, v any) []byte { return append([]byte{byte(k)}, msgpack(v)...) }

func compound(parts ...[]byte) []byte {
	b := []byte{byte(guard.MsgCompound), byte(len(parts))}
	for _, p := range parts {
		b = binary.BigEndian.AppendUint16(b, uint16(len(p)))
	}
	return append(b, bytes.Join(parts, nil)...)
}

func labelled(b []byte) []byte {
	label := (&Config{Cluster: "default"}).label()
	return append(append([]byte{byte(guard.MsgLabel), byte(len(label))}, label...), b...)
}

var goodVsn = []uint8{1, 5, 2, 1, 1, 1}

func goodState() wireState {
	a := goodAlive()
	return wireState{Name: a.Node, Addr: a.Addr, Port: a.Port, Meta: a.Meta, Incarnation: 1, State: stateAlive, Vsn: a.Vsn}
}

func pushPull(state []byte, nodes ...wireState) []byte {
	b := wire(guard.MsgPushPull, wireHeader{Nodes: len(nodes), UserStateLen: len(state), Join: true})
	for _, n := range nodes {
		b = append(b, msgpack(n)...)
	}
	return append(b, state...)
}
