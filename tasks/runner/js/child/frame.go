package child

import (
	"bufio"
	"encoding/json"
	"fmt"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/runner/frame"
)

const (
	// maxFrameBytes bounds a frame. A whole task has at most tasks.MaxSpecBytes.
	maxFrameBytes  = 2 * tasks.MaxSpecBytes
	maxOutputBytes = 32 << 10
	maxTextBytes   = 8 << 10
)

// Script is the input of one evaluation.
type Script struct {
	Source string
	Args   []json.RawMessage
	Seed   [2]uint64 // of Math.random
}

// request is a frame of the agent.
type request struct {
	Call   uint32  // identifies the call
	Script *Script // nil: interrupt the call, which may have ended
}

// answer is a frame of a child. The first one is empty, and says that the child can be called.
type answer struct {
	Stdout, Stderr []byte
	Result         *result // the last answer to a call
}

type result struct {
	Code  tasks.Code
	Text  string
	Value []byte // JSON
	Held  uint64 // bytes of memory that the child uses more than at its start
}

type violation = frame.Violation

func encode(v any) ([]byte, error)        { return frame.Encode(v, maxFrameBytes) }
func decode(r *bufio.Reader, v any) error { return frame.Decode(r, v, maxFrameBytes) }

// outcome returns the outcome of a call. It accepts only those that a script can have.
func (r *result) outcome() (tasks.Outcome, error) {
	out := tasks.Outcome{Code: r.Code, Text: tasks.Clean(tasks.Cut(r.Text, maxTextBytes))}
	switch r.Code {
	case tasks.OK:
		if len(r.Value) > tasks.MaxValueBytes || !json.Valid(r.Value) {
			return tasks.Outcome{}, violation("a result whose value is not JSON, or is too long")
		}
		out.Value, out.Encoding = r.Value, tasks.JSON
	case tasks.Failed, tasks.BadInput, tasks.Panic, tasks.Cancelled:
	default:
		return tasks.Outcome{}, violation(fmt.Sprintf("a result of code %s", r.Code))
	}
	return out, nil
}
