package duplex

import (
	"encoding/binary"
	"fmt"
	"io"
)

// Integers are big-endian.
//
//	offset  size  field
//	0       1     type
//	1       4     number of the stream
//	5       2     n, length of the body
//	7       n     body
const (
	headerBytes  = 7
	maxBodyBytes = 32 << 10
)

// A writer may be windowBytes ahead of its reader. Each frameCredit allows creditBytes more.
const (
	windowBytes = 1 << 20
	creditBytes = 128 << 10
)

type frameType uint8

const (
	frameOpen   frameType = 1
	frameData   frameType = 2
	frameCredit frameType = 3
	frameEnd    frameType = 4 // the sender writes no more
	frameClose  frameType = 5 // the sender neither writes nor reads any more; the body may have a reason
)

type frame struct {
	typ    frameType
	stream uint32
	body   []byte
}

func (f frame) appendTo(b []byte) []byte {
	b = append(b, byte(f.typ))
	b = binary.BigEndian.AppendUint32(b, f.stream)
	b = binary.BigEndian.AppendUint16(b, uint16(len(f.body)))
	return append(b, f.body...)
}

// readFrame returns the next frame, whose body is in buf.
func readFrame(r io.Reader, buf *[maxBodyBytes]byte) (frame, error) {
	header := buf[:headerBytes]
	if _, err := io.ReadFull(r, header); err != nil {
		return frame{}, err
	}

	f := frame{typ: frameType(header[0]), stream: binary.BigEndian.Uint32(header[1:])}
	n := binary.BigEndian.Uint16(header[5:])
	if n > maxBodyBytes {
		return frame{}, fmt.Errorf("a frame has %d bytes; want at most %d", n, maxBodyBytes)
	}

	f.body = buf[:n]
	_, err := io.ReadFull(r, f.body)
	return f, err
}
