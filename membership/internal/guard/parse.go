package guard

import (
	"encoding/binary"
	"io"
	"slices"
	"sync"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/memberlist"
)

// A message of memberlist is a type byte, and then a msgpack map. These types have the same fields as
// memberlist's own, which it does not export.
type (
	ping struct {
		SeqNo      uint32
		Node       string
		SourceAddr []byte `codec:",omitempty"`
		SourcePort uint16 `codec:",omitempty"`
		SourceNode string `codec:",omitempty"`
	}
	indirectPing struct {
		ping
		Target []byte
		Port   uint16
		Nack   bool
	}
	ack struct {
		SeqNo   uint32
		Payload []byte
	}
	nack       struct{ SeqNo uint32 }
	accusation struct { // used for both MsgSuspect and MsgDead
		Incarnation uint32
		Node, From  string
	}
	nodeFields struct { // shared by alive and nodeState
		Incarnation     uint32
		Addr, Meta, Vsn []byte
		Port            uint16
	}
	alive struct {
		nodeFields
		Node string
	}
	nodeState struct { // follows a pushPullHeader, without a type byte
		nodeFields
		Name  string
		State memberlist.NodeStateType
	}
	pushPullHeader struct {
		Nodes, UserStateLen int
		Join                bool
	}
	userHeader struct{ UserMsgLen int }
	errorReply struct{ Error string }
)

// msgpackHandle rejects unknown fields, and limits how much memory is allocated up front for a
// length that the input claims.
var msgpackHandle = func() *codec.MsgpackHandle {
	h := &codec.MsgpackHandle{}
	h.ErrorIfNoField = true
	h.MaxInitLen = memberlist.MetaMaxSize
	return h
}()

// parse decodes the map at the start of b into m, and returns its length. The decoder is lenient, so parse
// encodes m again, and rejects input of another length, such as one with missing or repeated fields. It
// overwrites the input with that encoding, so that memberlist reads exactly what was checked. The error is io.EOF
// if b ends within the map.
func parse(b []byte, m any) (n int, err error) {
	n, err = decodeFields(b, m)
	if err != nil {
		return 0, err
	}

	checked := encodeFields(m)
	if len(checked) != n {
		return 0, ReasonForm
	}
	return copy(b, checked), nil
}

// Decoders and encoders are pooled, because creating one costs more than handling a message.
var (
	decoders = sync.Pool{New: func() any { return codec.NewDecoderBytes(nil, msgpackHandle) }}
	encoders = sync.Pool{New: func() any { return codec.NewEncoderBytes(new([]byte), msgpackHandle) }}
)

// decodeFields decodes the map at the start of b into m, and returns its length.
func decodeFields(b []byte, m any) (n int, err error) {
	if len(b) == 0 {
		return 0, io.EOF // ResetBytes would ignore nil, and keep the previous input
	}

	d := decoders.Get().(*codec.Decoder)
	d.ResetBytes(b)
	if err := d.Decode(m); err != nil {
		return 0, err // a decoder that has failed is not used again
	}

	n = d.NumBytesRead()
	decoders.Put(d)
	return n, nil
}

// encodeFields encodes a message's fields as a msgpack map.
func encodeFields(m any) []byte {
	const usualBytes = 384
	b := make([]byte, 0, usualBytes)

	e := encoders.Get().(*codec.Encoder)
	e.ResetBytes(&b)
	e.MustEncode(m) // cannot fail for these types
	encoders.Put(e)
	return b
}

// encodeMessage returns label, which may be empty, followed by the encoded message.
func encodeMessage(label []byte, k MessageType, m any) []byte {
	return slices.Concat(label, []byte{byte(k)}, encodeFields(m))
}

// compoundParts calls each for the parts of a compound message. b holds the number of parts, their
// lengths and the parts themselves, and nothing else.
func compoundParts(b []byte, each func(part []byte) error) error {
	if len(b) == 0 {
		return ReasonForm
	}
	n, rest := int(b[0]), b[1:]
	if len(rest) < 2*n {
		return ReasonForm
	}
	lengths, parts := rest[:2*n], rest[2*n:]

	for i := range n {
		size := int(binary.BigEndian.Uint16(lengths[2*i:]))
		if size > len(parts) {
			return ReasonForm
		}
		if err := each(parts[:size:size]); err != nil {
			return err
		}
		parts = parts[size:]
	}

	if n == 0 || len(parts) > 0 {
		return ReasonForm
	}
	return nil
}

// DeadPacket returns a packet that declares the process named node dead, as reported by the process
// named from.
func (g *Guard) DeadPacket(node, from string, incarnation uint32) []byte {
	return encodeMessage(g.Label, MsgDead, accusation{incarnation, node, from})
}

// EmptyPushPull returns the start of a stream that requests a push/pull and names no nodes.
func EmptyPushPull(label []byte) []byte {
	return encodeMessage(label, MsgPushPull, pushPullHeader{})
}
