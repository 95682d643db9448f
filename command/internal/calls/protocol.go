package calls

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// protocolVersion must be increased whenever an older Python or Node.js package could misread the
// command's output.
const protocolVersion = 1

// request is one line of standard input. It is either a call, which has an ID, or sets exactly one
// of Inputs, Forget, Drop, Cancel, Scan and End.
type request struct {
	ID    *uint64                `json:"id,omitzero"`
	Args  []json.RawMessage      `json:"args,omitzero"`
	Files map[string]string      `json:"files,omitzero"` // local paths, by their names in the work directory
	Held  map[string]opaque.Held `json:"held,omitzero"`  // results left on workers, by name
	Lazy  bool                   `json:"lazy,omitzero"`
	Group bool                   `json:"group,omitzero"`
	Fetch *opaque.Held           `json:"fetch,omitzero"` // download this result instead of calling
	Sweep *sweep                 `json:"sweep,omitzero"` // submit a detached job instead of calling

	Function string            `json:"function,omitzero"` // the function's display name
	Label    string            `json:"label,omitzero"`    // a sweep call's display name, with its arguments
	Options  *opaque.Options   `json:"options,omitzero"`
	Outputs  []string          `json:"outputs,omitzero"` // replaces the -out patterns
	Env      map[string]string `json:"env,omitzero"`     // environment variables; -env takes precedence
	Secrets  map[string]string `json:"secrets,omitzero"` // secret variables; the flags take precedence

	SingleUse bool   `json:"single_use,omitzero"` // a hint that only one call reads the result
	Siblings  string `json:"siblings,omitzero"`   // a label for calls whose results are used together

	Inputs []string `json:"inputs,omitzero"`
	Forget string   `json:"forget,omitzero"`
	Drop   tasks.ID `json:"drop,omitzero"`
	Cancel *uint64  `json:"cancel,omitzero"`
	Scan   bool     `json:"scan,omitzero"`
	End    bool     `json:"end,omitzero"`

	scanNumber uint64 // the sequence number of a scan request, starting at 1
}

// parseRequest parses one line of standard input. Its error messages are short and have no
// newlines.
func parseRequest(line []byte) (*request, error) {
	if !utf8.Valid(line) {
		return nil, errors.New("it is not UTF-8")
	}

	r := &request{}
	decoder := json.NewDecoder(bytes.NewReader(line))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(r); err != nil {
		return nil, errors.New(printable.Text(phrase.Shorten(err.Error(), 200)))
	}

	switch {
	case len(bytes.TrimSpace(line[decoder.InputOffset():])) > 0:
		return nil, errors.New("text follows the object")
	case r.purposes() != 1:
		return nil, errors.New("expected exactly one of id, inputs, forget, drop, cancel, scan and end")
	case r.ID == nil && (r.Args != nil || r.Files != nil):
		return nil, errors.New("args and files need an id")
	}
	return r, nil
}

// purposes returns how many of r's mutually exclusive fields are set.
func (r *request) purposes() (n int) {
	for _, given := range []bool{r.ID != nil, r.Inputs != nil, r.Forget != "", !r.Drop.IsZero(), r.Cancel != nil, r.Scan, r.End} {
		if given {
			n++
		}
	}
	return n
}

// reply is one line of standard output. A reply with an Error but no ID reports a fatal error.
type reply struct {
	Ready    *ready `json:"ready,omitempty"`
	Slots    int    `json:"slots,omitempty"`
	Notice   string `json:"notice,omitempty"`
	Progress string `json:"progress,omitempty"`

	ID     *uint64         `json:"id,omitempty"`
	Worker string          `json:"worker,omitempty"`
	Result json.RawMessage `json:"result,omitempty"`
	File   string          `json:"file,omitempty"`
	Held   *opaque.Held    `json:"held,omitempty"`
	Wrote  bool            `json:"wrote,omitempty"` // the call has changed the project
	Job    tasks.ID        `json:"job,omitzero"`
	Error  *failure        `json:"error,omitempty"`
	Stdout string          `json:"stdout,omitempty"`
	Stderr string          `json:"stderr,omitempty"`
	Piece  *piece          `json:"piece,omitempty"`
}

// piece accompanies output that is only part of a line, so that the caller can reassemble the line.
type piece struct {
	Task   int       `json:"task"` // the task's index
	Stream string    `json:"stream"`
	State  lineState `json:"state"`
}

// lineState says whether the last line in a piece of output is finished.
type lineState string

const (
	lineOpen      lineState = "open"
	lineEnded     lineState = "ended"     // by a newline or by the end of the task
	lineAbandoned lineState = "abandoned" // its task starts again
)

// ready is the first reply, which describes the batch that was opened.
type ready struct {
	Protocol  int      `json:"protocol"`
	Release   int      `json:"release"` // release 12 omits it
	Run       tasks.ID `json:"run"`
	Slots     int      `json:"slots"`
	Calls     int      `json:"calls,omitempty"`      // with -job, the number of calls in the job
	LacksPath bool     `json:"lacks_path,omitempty"` // no worker can mount the project at its path
	Emptied   []string `json:"emptied,omitempty"`    // project directories that weren't uploaded

	// Credentials lists the variables whose values the caller must not send unasked.
	Credentials []string `json:"credentials,omitempty"`

	HashSeed string `json:"hash_seed,omitempty"` // PYTHONHASHSEED for calls with hints
}

// failure is the error of a call, or of the whole command.
type failure struct {
	Reason  string `json:"reason"` // a constant below, the name of a tasks.Code, or an HTTP API error code
	Message string `json:"message"`
}

// The failure reasons that this command defines. docs/internals/calls.md explains them.
const (
	reasonUsage     = "usage"
	reasonProtocol  = "protocol"
	reasonBadInput  = "bad_input"
	reasonNoAgent   = "no_agent"
	reasonTooOld    = "too_old"
	reasonConflict  = "conflict"
	reasonLost      = "lost"
	reasonNoWorker  = "no_worker"
	reasonUntrusted = "untrusted"
	reasonHeldLost  = "held_lost"
	reasonCancelled = "cancelled"
)

func newFailure(reason, format string, a ...any) *failure {
	return &failure{Reason: reason, Message: printable.Text(fmt.Sprintf(format, a...))}
}

func (f *failure) Error() string { return f.Message }
