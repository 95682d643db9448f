package children

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"

	"google.golang.org/protobuf/encoding/protowire"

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
	resultFrame = 5 // of the process: a Result, see Result.encode
	usageFrame  = 6 // of an interpreter, before a result: a usage
)

const headBytes = 5

// Result is the end of a call.
type Result struct {
	Code     tasks.Code
	Final    bool // see tasks.NoRetry
	Text     string
	Value    []byte
	Encoding tasks.Encoding
	Spent    bool // the process must not be called again
}

// The offsets in the body of a resultFrame. Text follows the head after its length, and Value is the rest.
const (
	codeOffset      = 0
	encodingOffset  = 1
	finalOffset     = 2
	spentOffset     = 3
	resultHeadBytes = 4
)

// encode returns the body of a resultFrame. With tasks.Pack, its two ends would take 6 µs.
func (r *Result) encode() []byte {
	head := []byte{
		codeOffset:     byte(r.Code),
		encodingOffset: byte(r.Encoding),
		finalOffset:    byte(protowire.EncodeBool(r.Final)),
		spentOffset:    byte(protowire.EncodeBool(r.Spent)),
	}
	return append(protowire.AppendString(head, r.Text), r.Value...)
}

// result decodes and checks the body of a resultFrame.
func (g *Program) result(body []byte) (*Result, error) {
	text, n := protowire.ConsumeString(body[min(resultHeadBytes, len(body)):])
	if n < 0 {
		return nil, violation("an invalid frame: the result is incomplete")
	}

	r := &Result{
		Code:     tasks.Code(body[codeOffset]),
		Encoding: tasks.Encoding(body[encodingOffset]),
		Final:    body[finalOffset] != 0,
		Spent:    body[spentOffset] != 0,
		Text:     text,
	}
	r.Value = append(r.Value, body[resultHeadBytes+n:]...) // nil if it is empty

	if err := g.Check(r); err != nil {
		return nil, violation(err.Error())
	}
	return r, nil
}

// violation is the error for a frame that the other end must not send.
type violation string

func (v violation) Error() string { return string(v) }

// send writes a frame with one call of Write, so that frames of several goroutines do not mix.
func send(to io.Writer, kind byte, body []byte) error {
	frame := make([]byte, 0, headBytes+len(body))
	frame = append(frame, kind)
	frame = binary.BigEndian.AppendUint32(frame, uint32(len(body)))
	frame = append(frame, body...)

	_, err := to.Write(frame)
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
