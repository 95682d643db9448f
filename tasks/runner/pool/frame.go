package pool

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/scagent/scagent/tasks"
)

// readyLine ends what a process prints before it serves calls, for example in its init functions.
const readyLine = "scagent: this process serves calls\n"

// The kinds of frames, with their contents.
const (
	callFrame   = 1 // of the agent: the input of a call
	stopFrame   = 2 // of the agent: the tasks.StopReason for the last call, in one byte
	stdoutFrame = 3 // of the process: output
	stderrFrame = 4 // of the process: output
	resultFrame = 5 // of the process: a Result, as tasks.Pack encodes it
)

const headBytes = 5

// Result is the end of a call.
type Result struct {
	Code     tasks.Code     `codec:",omitempty"`
	Final    bool           `codec:",omitempty"` // see tasks.NoRetry
	Text     string         `codec:",omitempty"`
	Value    []byte         `codec:",omitempty"`
	Encoding tasks.Encoding `codec:",omitempty"`
	Spent    bool           `codec:",omitempty"` // the process must not be called again
}

// violation is the error for a frame that the other end must not send.
type violation string

func (v violation) Error() string { return string(v) }

// send writes a frame with one call of Write, so that frames of several goroutines do not mix.
func send(to io.Writer, kind byte, body []byte) error {
	head := append(make([]byte, 0, headBytes+len(body)), kind)
	_, err := to.Write(append(binary.BigEndian.AppendUint32(head, uint32(len(body))), body...))
	return err
}

// receive reads the next frame, whose body may have up to limit bytes.
func receive(from *bufio.Reader, limit uint32) (kind byte, body []byte, err error) {
	head, err := from.Peek(headBytes)
	if err != nil {
		return 0, nil, err
	}
	size := binary.BigEndian.Uint32(head[1:])
	if size > limit {
		return 0, nil, violation(fmt.Sprintf("a frame of %d bytes", size))
	}
	frame := make([]byte, headBytes+size)
	_, err = io.ReadFull(from, frame)
	return frame[0], frame[headBytes:], err
}
