// Package frame carries values between an agent and its child processes. A frame is a length u32, and that many
// bytes, as tasks.Pack encodes them.
package frame

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/scagent/scagent/tasks"
)

// maxTextBytes bounds the text of a Violation.
const maxTextBytes = 8 << 10

// Encode returns the frame of v, which may have up to limit bytes.
func Encode(v any, limit int) ([]byte, error) {
	body, err := tasks.Pack(v)
	if err == nil && len(body) > limit {
		err = fmt.Errorf("%d bytes, at most %d", len(body), limit)
	}
	return append(binary.BigEndian.AppendUint32(make([]byte, 0, 4+len(body)), uint32(len(body))), body...), err
}

// Violation is the error for a frame that the other end must not send.
type Violation string

func (v Violation) Error() string { return string(v) }

// Decode reads the next frame into v.
func Decode(r *bufio.Reader, v any, limit uint32) error {
	head, err := r.Peek(4)
	if err != nil {
		return err
	}
	size := binary.BigEndian.Uint32(head)
	if size > limit {
		return Violation(fmt.Sprintf("a frame of %d bytes", size))
	}
	frame := make([]byte, 4+size)
	if _, err := io.ReadFull(r, frame); err != nil {
		return err
	}
	if err := tasks.Unpack(frame[4:], v); err != nil {
		return Violation("an invalid frame: " + tasks.OneLine(err.Error(), maxTextBytes))
	}
	return nil
}
