// Package keys multiplexes a terminal's keystrokes and size changes into one stream.
package keys

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
)

// The stream's format. Each byte is a keystroke, except 0xFF, which UTF-8 does not use:
//
//	0xFF 0xFF                 the key 0xFF
//	0xFF 0x01 rows columns    a new size; each number has two bytes, big-endian
const (
	escape  = 0xFF
	newSize = 0x01
)

// Writer encodes keystrokes and size changes. Each method calls To.Write once, so a Writer is safe
// for concurrent use if To is.
type Writer struct{ To io.Writer }

// Write sends keys.
func (w Writer) Write(keys []byte) (int, error) {
	if _, err := w.To.Write(bytes.ReplaceAll(keys, []byte{escape}, []byte{escape, escape})); err != nil {
		return 0, err
	}
	return len(keys), nil
}

// Resize sends a new terminal size.
func (w Writer) Resize(rows, columns uint16) error {
	b := []byte{escape, newSize}
	b = binary.BigEndian.AppendUint16(b, rows)
	b = binary.BigEndian.AppendUint16(b, columns)

	_, err := w.To.Write(b)
	return err
}

// NewReader returns a reader of the keystrokes in stream. Its Read method calls resize for each
// size change that it comes across.
func NewReader(stream io.ReadCloser, resize func(rows, columns uint16)) io.ReadCloser {
	return &reader{Closer: stream, in: bufio.NewReader(stream), resize: resize}
}

type reader struct {
	io.Closer
	in     *bufio.Reader
	resize func(rows, columns uint16)
}

// Read blocks until one keystroke is available, and adds any further ones that are already
// buffered.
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

// nextKey returns the next keystroke, after calling r.resize for any size changes that precede it.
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
