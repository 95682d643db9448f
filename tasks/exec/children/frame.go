package children

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/scagent/scagent/tasks"
)

// readyLine is what a child prints when it is ready to serve calls. Anything before it is ordinary
// output, for example from init functions.
const readyLine = "scagent: this process serves calls\n"

// The kinds of frames. Once the child has printed readyLine, both pipes carry only frames: a kind
// (u8), a length (u32, big-endian), and a body of that many bytes.
//
// A shipped program may be built with a different version of scagent than the agent, so the numbers
// and the bodies must not change.
const (
	callFrame   = 1 // agent to child: the input of a call
	stopFrame   = 2 // agent to child: stop the latest call; one byte, the tasks.StopReason
	stdoutFrame = 3 // child to agent: standard output
	stderrFrame = 4 // child to agent: standard error
	resultFrame = 5 // child to agent: a Result, as written by Result.encode
	usageFrame  = 6 // interpreter to agent, before a result: its CPU time and memory (type usage)
)

const headBytes = 5

// Result is what a child sends back when a call has finished.
type Result struct {
	Code     tasks.Code
	Final    bool // the task must not be retried, as with tasks.NoRetry
	Text     string
	Value    []byte
	Encoding tasks.Encoding
	Spent    bool // the process must not be called again
}

// Byte offsets in the body of a resultFrame. These four bytes are followed by the length of Text,
// then Text itself. The rest of the body is Value.
const (
	codeOffset      = 0
	encodingOffset  = 1
	finalOffset     = 2
	spentOffset     = 3
	resultHeadBytes = 4
)

// encode returns the body of a resultFrame. It doesn't use tasks.Pack, with which encoding and
// decoding would take 6 µs.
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
