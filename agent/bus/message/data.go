package message

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/scagent/scagent/tasks"
)

// Data is the encoded data of an event or a reply: JSON if it comes from a command line or
// the HTTP API, msgpack if it comes from Go. The zero Data is no data. Data is immutable.
type Data struct {
	encoding Encoding
	bytes    []byte
}

// Encoding is the encoding of Data. Its numbers are part of the protocol.
type Encoding uint8

const (
	None    Encoding = 0
	JSON    Encoding = 1
	Msgpack Encoding = 2
)

// ErrNoData is returned when the zero Data is decoded.
var ErrNoData = errors.New("the event carries no data")

// Pack encodes any value that go-msgpack can encode. It returns the zero Data for nil, and
// accepts JSON as json.RawMessage.
func Pack(v any) (Data, error) {
	switch v := v.(type) {
	case nil:
		return Data{}, nil
	case Data:
		return v, nil
	case json.RawMessage:
		return FromJSON(v)
	}

	b, err := tasks.Pack(v)
	return Data{Msgpack, b}, err
}

// FromJSON validates and compacts the JSON in b, and returns it as Data. An empty b gives the zero
// Data.
func FromJSON(b []byte) (Data, error) {
	if len(b) == 0 {
		return Data{}, nil
	}

	var buf bytes.Buffer
	if err := json.Compact(&buf, b); err != nil {
		return Data{}, fmt.Errorf("the data is not JSON: %w", err)
	}
	return Data{JSON, buf.Bytes()}, nil
}

// Len returns the size in bytes.
func (d *Data) Len() int {
	if d == nil {
		return 0
	}
	return len(d.bytes)
}

// IsZero reports whether there is no data.
func (d Data) IsZero() bool { return len(d.bytes) == 0 }

// Decode decodes d into v, a pointer, as encoding/json or go-msgpack do. It returns ErrNoData
// if there is no data.
func (d Data) Decode(v any) error {
	switch d.encoding {
	case JSON:
		return json.Unmarshal(d.bytes, v)
	case Msgpack:
		return tasks.Unpack(d.bytes, v)
	}
	return ErrNoData
}

// MarshalJSON returns d as JSON, or an error for values that JSON cannot represent, such as NaN.
func (d Data) MarshalJSON() ([]byte, error) {
	switch d.encoding {
	case JSON:
		return d.bytes, nil
	case Msgpack:
		return tasks.PackedJSON(d.bytes)
	}
	return []byte("null"), nil
}

// UnmarshalJSON stores the JSON value b in d. The value null gives the zero Data.
func (d *Data) UnmarshalJSON(b []byte) (err error) {
	if string(b) == "null" {
		*d = Data{}
		return nil
	}
	*d, err = FromJSON(b)
	return err
}

// Encoded wraps the already encoded bytes b as Data, without copying or validating them. The caller
// must not change b afterwards.
func Encoded(e Encoding, b []byte) Data { return Data{e, b} }

// EncodingOf returns the encoding of d.
func EncodingOf(d Data) Encoding { return d.encoding }

// BytesOf returns the encoded bytes of d. The caller must not change them.
func BytesOf(d Data) []byte { return d.bytes }
