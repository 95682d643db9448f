package packet

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
)

// Reader reads fields from the front of Rest. The byte slices that it returns share memory with
// Rest. After the first error, Bad is true, Rest is empty, and the methods return zero values.
type Reader struct {
	Rest []byte
	Bad  bool
}

// Fail marks the message as invalid.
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

// Text reads a string that is preceded by its length in one byte.
func (r *Reader) Text() string { return string(r.Bytes(uint64(r.Byte()))) }

// AppendText appends the length of s in one byte, followed by s. s must be at most 255 bytes long.
func AppendText[T string | []byte](b []byte, s T) []byte {
	return append(append(b, byte(len(s))), s...)
}

// JSON encodes v as json.Marshal does, but doesn't escape HTML characters, because that would alter
// the user's data.
func JSON(v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(v)
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), err
}
