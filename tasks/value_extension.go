package tasks

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"google.golang.org/protobuf/proto"
)

// The msgpack extension numbers for types that encode themselves. They are part of encoded values,
// so never change one; only append.
const (
	textExtension  = 1 // the result of MarshalText
	jsonExtension  = 2 // the result of MarshalJSON
	protoExtension = 3 // a protobuf message
)

// extension encodes and decodes values through one pair of their own methods, such as MarshalText
// and UnmarshalText.
type extension struct {
	number         int // 0 if go-msgpack calls the methods itself, so that no extension is needed
	writer, reader reflect.Type
	write          func(v any) ([]byte, error)
	read           func(v any, b []byte) error
}

func newExtension[W, R any](number int, write func(W) ([]byte, error), read func(R, []byte) error) *extension {
	return &extension{
		number: number,
		writer: reflect.TypeFor[W](),
		reader: reflect.TypeFor[R](),
		write:  func(v any) ([]byte, error) { return write(v.(W)) },
		read:   func(v any, b []byte) error { return read(v.(R), b) },
	}
}

// extensions are in order of preference.
var extensions = []*extension{
	newExtension(0, encoding.BinaryMarshaler.MarshalBinary, encoding.BinaryUnmarshaler.UnmarshalBinary),
	newExtension(protoExtension, proto.Marshal, func(m proto.Message, b []byte) error { return proto.Unmarshal(b, m) }),
	newExtension(jsonExtension, json.Marshaler.MarshalJSON, json.Unmarshaler.UnmarshalJSON),
	newExtension(textExtension, encoding.TextMarshaler.MarshalText, encoding.TextUnmarshaler.UnmarshalText),
}

// WriteExt implements codec.BytesExt, whose methods cannot return errors. WriteExt panics instead, and
// the function recovered returns the error.
func (x *extension) WriteExt(v any) []byte {
	b, err := x.write(pointerTo(reflect.ValueOf(v)))
	if err != nil {
		panic(err)
	}
	return b
}

// ReadExt implements codec.BytesExt. It panics as WriteExt does.
func (x *extension) ReadExt(v any, b []byte) {
	if err := x.read(v, b); err != nil {
		panic(err)
	}
}

// pointerTo returns a pointer to v, or to a copy if v isn't addressable. A pointer has both the
// value methods and the pointer methods.
func pointerTo(v reflect.Value) any {
	if v.Kind() == reflect.Pointer {
		return v.Interface()
	}
	if v.CanAddr() {
		return v.Addr().Interface()
	}
	return addressableCopy(v).Addr().Interface()
}

func addressableCopy(v reflect.Value) reflect.Value {
	c := reflect.New(v.Type()).Elem()
	c.Set(v)
	return c
}

// recovered calls f and returns its error. It converts a panic to an error that begins with doing
// and t, as in "encode main.T: …".
func recovered(doing string, t reflect.Type, f func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%s %v: %v", doing, t, r)
		}
	}()
	return f()
}

// forJSON converts a decoded msgpack value so that encoding/json can encode it. It unwraps
// extensions, and turns map keys into strings. encoding/json then turns bytes into base64.
func forJSON(v any) any {
	switch v := v.(type) {
	case map[any]any:
		m := make(map[string]any, len(v))
		for k, e := range v {
			m[fmt.Sprint(k)] = forJSON(e)
		}
		return m
	case []any:
		for i := range v {
			v[i] = forJSON(v[i])
		}
	case codec.RawExt:
		switch v.Tag {
		case textExtension:
			return string(v.Data)
		case jsonExtension:
			return json.RawMessage(v.Data)
		}
		return v.Data
	}
	return v
}
