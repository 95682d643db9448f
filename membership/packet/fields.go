package packet

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
)

// Reader reads fields from the front of Rest, with which they share memory. After the first error, Bad is true,
// Rest is empty, and the methods return zero values.
type Reader struct {
	Rest []byte
	Bad  bool
}

// Fail reports an error in the message.
func (r *Reader) Fail() {
	r.Bad = true
	r.Rest = nil
}

// Bytes reads n bytes.
func (r *Reader) Bytes(n uint64) []byte {
	if n > uint64(len(r.Rest)) {
		r.Fail()
		return nil
	}

	b := r.Rest[:n:n]
	r.Rest = r.Rest[n:]
	return b
}

// Byte reads one byte.
func (r *Reader) Byte() byte {
	if b := r.Bytes(1); b != nil {
		return b[0]
	}
	return 0
}

// Number reads an unsigned varint that is at most limit.
func (r *Reader) Number(limit uint64) uint64 {
	v, n := binary.Uvarint(r.Rest)
	if n <= 0 || v > limit {
		r.Fail()
		return 0
	}

	r.Rest = r.Rest[n:]
	return v
}

// Text reads a text after its length.
func (r *Reader) Text() string { return string(r.Bytes(uint64(r.Byte()))) }

// AppendText appends the length of s, which is at most 255 bytes, and s.
func AppendText[T string | []byte](b []byte, s T) []byte {
	return append(append(b, byte(len(s))), s...)
}

// JSON is json.Marshal without the escapes for HTML, which would change the data of users.
func JSON(v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(v)
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), err
}
