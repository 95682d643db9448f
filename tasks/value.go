package tasks

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"sync"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

// The arguments and results of Go functions are encoded in msgpack. value_plan.go decides how the
// values of a type are encoded. This file encodes and decodes them, with value_extension.go for
// types that encode themselves and value_structmaps.go for maps of structs. value_unencodable.go
// finds the field that cannot be encoded, and value_zones.go keeps the UTC offsets of times.

// format encodes and decodes values in msgpack. It reuses encoders and decoders, because making one
// costs more than using it for a small value.
type format struct {
	handle             *codec.MsgpackHandle // constant; handles may be shared
	packers, unpackers sync.Pool
}

// packer is an encoder with the buffer that it encodes into.
type packer struct {
	e   *codec.Encoder
	buf []byte
}

// maxPackerBytes is the size of the largest buffer that is reused.
const maxPackerBytes = 64 << 10

// The types to which maps are decoded if the destination is an interface.
var (
	textKeys = reflect.TypeFor[map[string]any]()
	anyKeys  = reflect.TypeFor[map[any]any]()
)

func newHandle(mapType reflect.Type) *codec.MsgpackHandle {
	h := &codec.MsgpackHandle{WriteExt: true}
	h.RawToString = mapType == textKeys // PackedJSON has to tell bytes from strings
	h.MapType = mapType
	return h
}

func newFormat(h *codec.MsgpackHandle) *format {
	newPacker := func() any {
		return &packer{e: codec.NewEncoderBytes(new([]byte), h), buf: make([]byte, 0, 256)}
	}
	newUnpacker := func() any { return codec.NewDecoderBytes([]byte{}, h) }

	return &format{
		handle:    h,
		packers:   sync.Pool{New: newPacker},
		unpackers: sync.Pool{New: newUnpacker},
	}
}

var (
	plain     = newFormat(newHandle(textKeys)) // for values that need no extensions
	toAnyKeys = newFormat(newHandle(anyKeys))  // for maps whose keys are not text
)

// One-byte values of msgpack.
const (
	emptyValue = 0x80 // a map without entries
	nilValue   = 0xc0
)

// Pack encodes v as msgpack, as Func.Call does with arguments and results. Programs rarely need to
// call it, but its rules decide which types a function can use:
//
//   - Types with MarshalBinary, MarshalJSON or MarshalText, and protobuf messages, can encode
//     themselves.
//   - Unexported fields are left out, as in encoding/json.
//   - NaN and []byte survive the round trip, and a time.Time keeps its UTC offset.
//
// If part of v can't be encoded, the error says which field it is.
func Pack(v any) ([]byte, error) {
	b, err := PackUTC(v)
	if err != nil || v == nil {
		return b, err
	}

	if p := planOf(reflect.TypeOf(v)); p.times {
		return appendZones(b, v, p)
	}
	return b, nil
}

// PackUTC is for scagent's own use. It is like Pack, but converts times to UTC, as in stored records.
func PackUTC(v any) ([]byte, error) {
	if v == nil {
		return plain.pack(v)
	}

	p := planOf(reflect.TypeOf(v))
	if p.empty {
		return []byte{emptyValue}, nil
	}
	if p.dynamic {
		if err := obstacleIn(v, false); err != nil {
			return nil, err
		}
	}

	b, err := p.format.pack(v)
	if err != nil {
		if why := obstacleIn(v, true); why != nil {
			return nil, why
		}
	}
	return b, err
}

// Unpack decodes the result of Pack into v, which must be a pointer. It returns an error if the
// data doesn't fit v's type.
func Unpack(b []byte, v any) error {
	err := unpack(b, v)
	if err == nil {
		return restoreZones(b, v)
	}

	if t := reflect.TypeOf(v); t != nil && t.Kind() == reflect.Pointer {
		return fmt.Errorf("%s does not fit into %v: %w", kindOf(b), t.Elem(), err)
	}
	return err
}

// kindOf describes the type of the msgpack value in b in JSON's terms, such as "a list", for error
// messages.
func kindOf(b []byte) string {
	if len(b) == 0 {
		return "no value"
	}
	switch c := b[0]; {
	case c < 0x80, c >= 0xe0, c >= 0xca && c <= 0xd3:
		return "a number"
	case c < 0x90, c == 0xde, c == 0xdf:
		return "an object"
	case c < 0xa0, c == 0xdc, c == 0xdd:
		return "a list"
	case c < 0xc0, c >= 0xd9 && c <= 0xdb:
		return "a string"
	case c == 0xc2, c == 0xc3:
		return "a boolean"
	case c >= 0xc4 && c <= 0xc6:
		return "a []byte"
	}
	return "the value"
}

func unpack(b []byte, v any) error {
	t := reflect.TypeOf(v)
	if t == nil || t.Kind() != reflect.Pointer {
		return plain.unpack(b, v) // the error says what is wrong with v
	}

	p := planOf(t.Elem())
	if p.empty && len(b) == 1 && b[0] == emptyValue {
		return nil
	}

	err := p.decode(p.format, b, v)
	if err == nil || p.format == plain {
		return err
	}

	// The first versions encoded all values in the plain format, so try that too.
	if to := reflect.ValueOf(v); !to.IsNil() {
		older := reflect.New(t.Elem())
		if p.decode(plain, b, older.Interface()) == nil {
			to.Elem().Set(older.Elem())
			return nil
		}
	}
	return err
}

func (p *plan) decode(f *format, b []byte, v any) error {
	if p.structMaps {
		return f.unpackStructMaps(b, v)
	}
	return f.unpack(b, v)
}

// pack encodes v, which must not contain itself, because the encoder would overflow the stack. After
// an error the packer is dropped, because its state is unknown.
func (f *format) pack(v any) ([]byte, error) {
	p := f.packers.Get().(*packer)
	p.buf = p.buf[:0]
	p.e.ResetBytes(&p.buf)
	if err := recovered("encode", reflect.TypeOf(v), func() error { return p.e.Encode(v) }); err != nil {
		return nil, err
	}

	b := bytes.Clone(p.buf)
	if cap(p.buf) <= maxPackerBytes {
		f.packers.Put(p)
	}
	return b, nil
}

func (f *format) unpack(b []byte, v any) error {
	if b == nil {
		b = []byte{} // with nil the decoder would keep its last input
	}

	d := f.unpackers.Get().(*codec.Decoder)
	d.ResetBytes(b)
	if err := recovered("decode into", reflect.TypeOf(v), func() error { return d.Decode(v) }); err != nil {
		return err
	}

	d.ResetBytes([]byte{}) // so that b can be freed
	f.unpackers.Put(d)
	return nil
}

// PackedJSON converts the result of Pack to JSON. Byte slices, protobuf messages and the results
// of MarshalBinary become base64 strings.
// It returns an error if b isn't valid msgpack, or has a value that JSON can't represent.
func PackedJSON(b []byte) (json.RawMessage, error) {
	var v any
	if err := toAnyKeys.unpack(b, &v); err != nil {
		return nil, err
	}
	if err := restoreZones(b, &v); err != nil {
		return nil, err
	}
	return encodeJSON(forJSON(v))
}

// encodeJSON is like json.Marshal, but doesn't escape HTML characters.
func encodeJSON(v any) (json.RawMessage, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(v)
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), err
}
