package shipped

import (
	"encoding/json"
	"io"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/runner/frame"
)

// argument is the only argument of a process that a worker has started.
const argument = "__scagent_shipped"

// maxFrameBytes bounds a frame.
const maxFrameBytes = tasks.MaxLargeValueBytes + tasks.MaxSpecBytes

// request begins a call, or stops the call that runs.
type request struct {
	Stop tasks.StopReason `codec:",omitempty"` // if it is set, no other field is

	Function               string
	Packed                 []byte            `codec:",omitempty"`
	Args                   []json.RawMessage `codec:",omitempty"`
	Metadata, Env          map[string]string `codec:",omitempty"`
	Task, Run              []byte
	Attempt                uint32
	Node, Caller, CallerID string
	Timeout                time.Duration `codec:",omitempty"` // from now; 0: none
}

// answer is a record of the log, or the end of a call.
type answer struct {
	Log []byte `codec:",omitempty"` // as slog.JSONHandler writes it; if it is set, no other field is

	Code     tasks.Code `codec:",omitempty"`
	Final    bool       `codec:",omitempty"` // see tasks.NoRetry
	Text     string     `codec:",omitempty"`
	Stack    []byte     `codec:",omitempty"` // of a panic
	Value    []byte
	Encoding tasks.Encoding
}

// send writes a frame with one call of Write, so that frames of several goroutines do not mix.
func send(to io.Writer, v any) error {
	b, err := frame.Encode(v, maxFrameBytes)
	if err == nil {
		_, err = to.Write(b)
	}
	return err
}
