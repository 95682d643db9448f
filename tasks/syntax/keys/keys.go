// Package keys puts the keys and the sizes of a terminal into one stream. It is not part of the stable API.
//
// Each byte is a key, except 0xFF, which UTF-8 does not use:
//
//	0xFF 0xFF                 the key 0xFF
//	0xFF 0x01 rows columns    a new size; each number has two bytes, big-endian
package keys

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
)

const (
	escape  = 0xFF
	newSize = 0x01
)

// Writer encodes a stream. Each call writes once, so it is safe for concurrent use if To is.
type Writer struct{ To io.Writer }

// Write sends keys.
func (w Writer) Write(keys []byte) (int, error) {
	if _, err := w.To.Write(bytes.ReplaceAll(keys, []byte{escape}, []byte{escape, escape})); err != nil {
		return 0, err
	}
	return len(keys), nil
}

// Resize sends a size.
func (w Writer) Resize(rows, columns uint16) error {
	b := []byte{escape, newSize}
	b = binary.BigEndian.AppendUint16(b, rows)
	b = binary.BigEndian.AppendUint16(b, columns)

	_, err := w.To.Write(b)
	return err
}

// NewReader returns the keys of a stream. Its Read calls resize for each size.
func NewReader(stream io.ReadCloser, resize func(rows, columns uint16)) io.ReadCloser {
	return &reader{Closer: stream, in: bufio.NewReader(stream), resize: resize}
}

type reader struct {
	io.Closer
	in     *bufio.Reader
	resize func(rows, columns uint16)
}

// Read waits only for the first key.
func (r *reader) Read(p []byte) (n int, err error) {
	if len(p) == 0 {
		return 0, nil
	}
	if p[0], err = r.nextKey(); err != nil {
		return 0, err
	}

	buffered, _ := r.in.Peek(r.in.Buffered())
	plain, _, _ := bytes.Cut(buffered, []byte{escape})
	n = copy(p[1:], plain)
	r.in.Discard(n)
	return 1 + n, nil
}

// nextKey returns the next key, and reports the sizes before it.
func (r *reader) nextKey() (byte, error) {
	for {
		b, err := r.in.ReadByte()
		if err != nil || b != escape {
			return b, err
		}

		b, err = r.in.ReadByte()
		if err != nil || b == escape {
			return b, err
		}
		if b != newSize {
			return 0, fmt.Errorf("the keys have 0x%02X after 0xFF; want 0xFF, or 0x01 and a size", b)
		}

		var size struct{ Rows, Columns uint16 }
		if err := binary.Read(r.in, binary.BigEndian, &size); err != nil {
			return 0, err
		}
		r.resize(size.Rows, size.Columns)
	}
}
