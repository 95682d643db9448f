package guard

import (
	"bytes"
	"encoding/binary"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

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
	wireNack       struct{ SeqNo uint32 }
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

func wire(k MessageType, v any) []byte { return append([]byte{byte(k)}, msgpack(v)...) }

func compound(parts ...[]byte) []byte {
	b := []byte{byte(MsgCompound), byte(len(parts))}
	for _, p := range parts {
		b = binary.BigEndian.AppendUint16(b, uint16(len(p)))
	}
	return append(b, bytes.Join(parts, nil)...)
}

func labelled(b []byte) []byte {
	label := testLabel
	return append(append([]byte{byte(MsgLabel), byte(len(label))}, label...), b...)
}

var goodVsn = []uint8{1, 5, 2, 1, 1, 1}
