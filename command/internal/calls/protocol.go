package calls

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/opaque"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// protocolVersion changes when a package of an earlier release could misread the lines.
const protocolVersion = 1

// request is a line of standard input. It is a call, or has exactly one of the later fields.
type request struct {
	ID    *uint64                `json:"id,omitzero"`
	Args  []json.RawMessage      `json:"args,omitzero"`
	Files map[string]string      `json:"files,omitzero"` // local paths, by their names in the work directory
	Held  map[string]opaque.Held `json:"held,omitzero"`  // likewise
	Lazy  bool                   `json:"lazy,omitzero"`
	Group bool                   `json:"group,omitzero"`
	Fetch *opaque.Held           `json:"fetch,omitzero"` // in place of a call
	Sweep *sweep                 `json:"sweep,omitzero"` // likewise

	Function string            `json:"function,omitzero"` // its name for people
	Label    string            `json:"label,omitzero"`    // of a call in a sweep, with its arguments
	Options  *opaque.Options   `json:"options,omitzero"`
	Outputs  []string          `json:"outputs,omitzero"` // in place of those of -out
	Env      map[string]string `json:"env,omitzero"`     // for its process, unless -env has them
	Secrets  map[string]string `json:"secrets,omitzero"` // likewise

	SingleUse bool   `json:"single_use,omitzero"` // see opaque.MarkSingleUse
	Siblings  string `json:"siblings,omitzero"`   // see opaque.SetSiblings

	Inputs []string `json:"inputs,omitzero"`
	Forget string   `json:"forget,omitzero"`
	Drop   tasks.ID `json:"drop,omitzero"`
	Cancel *uint64  `json:"cancel,omitzero"`
	Scan   bool     `json:"scan,omitzero"`
	End    bool     `json:"end,omitzero"`

	scanNumber uint64 // from 1
}

// parseRequest parses a line. The text of an error is one short line.
func parseRequest(line []byte) (*request, error) {
	if !utf8.Valid(line) {
		return nil, errors.New("it is not UTF-8")
	}

	r := &request{}
	decoder := json.NewDecoder(bytes.NewReader(line))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(r); err != nil {
		return nil, errors.New(printable.Text(tasks.Shorten(err.Error(), 200)))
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

// purposes counts the fields that exclude each other.
func (r *request) purposes() (n int) {
	for _, given := range []bool{r.ID != nil, r.Inputs != nil, r.Forget != "", !r.Drop.IsZero(), r.Cancel != nil, r.Scan, r.End} {
		if given {
			n++
		}
	}
	return n
}

// reply is a line of standard output. An error without an id is fatal.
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

// piece marks printed text that belongs to a line which is not sent as a whole.
type piece struct {
	Task   int       `json:"task"` // its index
	Stream string    `json:"stream"`
	State  lineState `json:"state"`
}

// lineState describes the last line of printed text.
type lineState string

const (
	lineOpen      lineState = "open"
	lineEnded     lineState = "ended"     // by a newline, or with its task
	lineAbandoned lineState = "abandoned" // its task starts again
)

// ready describes the open batch.
type ready struct {
	Protocol  int      `json:"protocol"`
	Run       tasks.ID `json:"run"`
	Slots     int      `json:"slots"`
	Calls     int      `json:"calls,omitempty"`      // with -job
	LacksPath bool     `json:"lacks_path,omitempty"` // no worker can show the path of the project
	Emptied   []string `json:"emptied,omitempty"`    // its directories that are left out

	HashSeed     string `json:"hash_seed,omitempty"`     // see opaque.HashSeed
	AcceptsHints bool   `json:"accepts_hints,omitempty"` // a call may have single_use and siblings
}

// failure is the error of a call, or of the whole command.
type failure struct {
	Reason  string `json:"reason"` // one of the constants below, the word of a tasks.Code, or a code of the HTTP API
	Message string `json:"message"`
}

// The reasons that this command gives itself.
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
