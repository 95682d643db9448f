package membership

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
)

// This file parses memberlist's messages: a type byte, then a msgpack map from field names to
// integers, bools or bytes. The parser accepts only what memberlist's encoder writes. memberlist's
// decoder is far more lenient, so this strictness ensures that it reads exactly what was checked
// here.

// fieldType is the type of a field. A number is at most limit.
type fieldType struct {
	kind     valueType
	limit    uint64
	optional bool
}

// fieldTypes has the fields of a type of message by name.
type fieldTypes map[string]fieldType

var (
	bytesField  = fieldType{kind: isBytes}
	boolField   = fieldType{kind: isBool}
	uint32Field = fieldType{kind: isNumber, limit: math.MaxUint32}
	portField   = fieldType{kind: isNumber, limit: math.MaxUint16}
	sizeField   = fieldType{kind: isNumber, limit: math.MaxInt64}
	stateField  = fieldType{kind: isNumber, limit: stateLeft}
	sourceBytes = fieldType{kind: isBytes, optional: true}
	sourcePort  = fieldType{kind: isNumber, limit: math.MaxUint16, optional: true}
)

var (
	pingFields = fieldTypes{
		"SeqNo": uint32Field, "Node": bytesField, "SourceAddr": sourceBytes, "SourcePort": sourcePort, "SourceNode": sourceBytes,
	}
	indirectPingFields = fieldTypes{
		"SeqNo": uint32Field, "Target": bytesField, "Port": portField, "Node": bytesField, "Nack": boolField,
		"SourceAddr": sourceBytes, "SourcePort": sourcePort, "SourceNode": sourceBytes,
	}
	ackFields        = fieldTypes{"SeqNo": uint32Field, "Payload": bytesField}
	nackFields       = fieldTypes{"SeqNo": uint32Field}
	accusationFields = fieldTypes{"Incarnation": uint32Field, "Node": bytesField, "From": bytesField} // suspect and dead
	aliveFields      = fieldTypes{
		"Incarnation": uint32Field, "Node": bytesField, "Addr": bytesField, "Port": portField, "Meta": bytesField, "Vsn": bytesField,
	}
	errFields    = fieldTypes{"Error": bytesField}
	headerFields = fieldTypes{"Nodes": sizeField, "UserStateLen": sizeField, "Join": boolField}
	userFields   = fieldTypes{"UserMsgLen": sizeField}
	stateFields  = fieldTypes{
		"Name": bytesField, "Addr": bytesField, "Port": portField, "Meta": bytesField, "Incarnation": uint32Field,
		"State": stateField, "Vsn": bytesField,
	}
)

// message has the fields of a message by name. They share memory with the parsed input.
type message map[string]value

var (
	// errShort is returned if the input ends within a message.
	errShort = errors.New("message ends too early")
	errForm  = errors.New("not a message as memberlist writes it")
)

// parse parses the map at the start of b and returns the rest of b. The map must contain each
// wanted field once and no others.
func parse(b []byte, want fieldTypes) (m message, rest []byte, err error) {
	if len(b) == 0 {
		return m, nil, errShort
	}
	if b[0]&0xf0 != 0x80 {
		return m, nil, errForm
	}
	n, rest := int(b[0]&0x0f), b[1:]
	m = make(message, n)
	for range n {
		var key, val value
		if key, rest, err = parseValue(rest); err != nil {
			return m, nil, err
		}
		if val, rest, err = parseValue(rest); err != nil {
			return m, nil, err
		}
		name := string(key.bytes)
		f, known := want[name]
		if _, seen := m[name]; !known || seen {
			return m, nil, fmt.Errorf("%w: unexpected field", errForm)
		}
		if val.kind != f.kind && !(val.kind == isNil && f.kind == isBytes) || val.number > f.limit {
			return m, nil, fmt.Errorf("%w: a field has the wrong type or size", errForm)
		}
		m[name] = val
	}
	for name, f := range want {
		if _, seen := m[name]; !seen && !f.optional {
			return m, nil, fmt.Errorf("%w: a field is missing", errForm)
		}
	}
	return m, rest, nil
}

type valueType byte

const (
	isNil valueType = iota
	isBool
	isNumber // not negative
	isBytes
)

type value struct {
	kind   valueType
	number uint64
	bytes  []byte
	raw    []byte // the encoded value
}

// set changes a number in place.
func (m message) set(name string, number byte) {
	v := m[name]
	clear(v.raw[1:])
	v.raw[len(v.raw)-1], v.number = number, uint64(number)
	m[name] = v
}

// parseValue parses one value at the start of b. It does not allocate, and it checks lengths
// against the size of b.
func parseValue(b []byte) (v value, rest []byte, err error) {
	if len(b) == 0 {
		return v, nil, errShort
	}
	width := 0   // size of the big-endian number after the type byte
	var n uint64 // the value of a number, or the length of bytes
	switch c := b[0]; {
	case c <= 0x7f:
		v.kind, n = isNumber, uint64(c)
	case c&0xe0 == 0xa0:
		v.kind, n = isBytes, uint64(c&0x1f)
	case c == 0xc0:
		v.kind = isNil
	case c == 0xc2, c == 0xc3:
		v.kind = isBool
	case c >= 0xcc && c <= 0xcf: // unsigned, 1 to 8 bytes
		v.kind, width = isNumber, 1<<(c-0xcc)
	case c >= 0xd0 && c <= 0xd3: // signed, 1 to 8 bytes
		v.kind, width = isNumber, 1<<(c-0xd0)
	case c >= 0xc4 && c <= 0xc6: // bytes, after a length of 1, 2 or 4 bytes
		v.kind, width = isBytes, 1<<(c-0xc4)
	case c >= 0xd9 && c <= 0xdb: // string, likewise
		v.kind, width = isBytes, 1<<(c-0xd9)
	default:
		return v, nil, errForm
	}
	if len(b) <= width {
		return v, nil, errShort
	}
	if signed := b[0] >= 0xd0 && b[0] <= 0xd3; signed && b[1] >= 0x80 {
		return v, nil, errForm // negative
	}
	for _, c := range b[1 : 1+width] {
		n = n<<8 | uint64(c)
	}
	switch rest = b[1+width:]; {
	case v.kind != isBytes:
		v.number = n
	case n > maxValueBytes:
		return v, nil, errForm
	case n > uint64(len(rest)):
		return v, nil, errShort
	default:
		v.bytes, rest = rest[:n:n], rest[n:]
	}
	v.raw = b[:len(b)-len(rest)]
	return v, rest, nil
}

// maxValueBytes is larger than any field of a message.
const maxValueBytes = 2048

// The states of a node in a push/pull of memberlist.
const (
	stateAlive   = 0
	stateSuspect = 1
	stateDead    = 2
	stateLeft    = 3
)

// compoundParts calls each for the parts of a compound message. b holds the number of parts, their
// lengths and the parts themselves, and nothing else.
func compoundParts(b []byte, each func(part []byte) error) error {
	if len(b) < 1 || len(b) < 1+2*int(b[0]) {
		return reasonForm
	}
	n := int(b[0])
	lengths, parts := b[1:1+2*n], b[1+2*n:]
	for i := range n {
		size := int(binary.BigEndian.Uint16(lengths[2*i:]))
		if size > len(parts) {
			return reasonForm
		}
		if err := each(parts[:size:size]); err != nil {
			return err
		}
		parts = parts[size:]
	}
	if n == 0 || len(parts) > 0 {
		return reasonForm
	}
	return nil
}
