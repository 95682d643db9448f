package api

import (
	"math"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// A session connects a client to a task's worker, either to run a command inside the task (exec) or
// to reach one of its ports (forward).

// The error codes for an exec or forward session that can't start.
const (
	CodeSeveralTasks = "several_tasks"
	CodeNotRunning   = "not_running"
	CodeNotAllowed   = "not_allowed"
	CodeUnsupported  = "unsupported"
	CodeWorkerAway   = "worker_away"
)

// Headers of the response that starts an exec or forward session.
const (
	TaskHeader   = "Scagent-Task"
	WorkerHeader = "Scagent-Worker" // the worker's name, query-escaped
)

// SessionRequest asks either to run a command inside a task or to forward one of its ports. Exactly
// one field must be set.
type SessionRequest struct {
	Exec    *ExecRequest    `json:"exec,omitempty"`
	Forward *ForwardRequest `json:"forward,omitempty"`
}

// Check returns an error if the request is invalid.
func (r SessionRequest) Check() error {
	switch {
	case (r.Exec == nil) == (r.Forward == nil):
		return BadRequest("expected either exec or forward")
	case r.Exec != nil:
		return r.Exec.check()
	case r.Forward.Port < 1 || r.Forward.Port > math.MaxUint16:
		return BadRequest("invalid port %d: expected 1 to 65535", r.Forward.Port)
	}
	return nil
}

// ForwardRequest is the body of POST /v1/tasks/{id}/forward.
type ForwardRequest struct {
	Port int `json:"port"`
}

// ExecRequest is the body of POST /v1/tasks/{id}/exec.
type ExecRequest struct {
	Argv       []string        `json:"argv,omitempty"`        // if empty, a shell is started
	ArgvBase64 [][]byte        `json:"argv_base64,omitempty"` // used instead of Argv if that isn't valid UTF-8
	Terminal   *tasks.Terminal `json:"terminal,omitempty"`    // nil: the command has no terminal
}

// ExecRequestOf returns the request to run argv, which need not be valid UTF-8.
func ExecRequestOf(argv []string) (r ExecRequest) {
	r.Argv, r.ArgvBase64 = splitList(argv)
	return r
}

// Words returns the command line.
func (r *ExecRequest) Words() []string {
	return slices.Concat(r.Argv, textsOf(r.ArgvBase64))
}

func (r *ExecRequest) check() error {
	words := r.Words()
	switch {
	case r.Argv != nil && r.ArgvBase64 != nil:
		return BadRequest("argv and argv_base64 can't be used together")
	case len(words) > 0 && words[0] == "":
		return BadRequest("the program name is empty; hint: give a program, or omit the command to get a shell")
	case strings.Contains(strings.Join(words, ""), "\x00"):
		return BadRequest("argv can't contain a NUL byte")
	case r.Terminal != nil && strings.Contains(r.Terminal.Type, "\x00"):
		return BadRequest("invalid terminal.type %.80q: expected a TERM value such as xterm", r.Terminal.Type)
	}
	return nil
}

// TerminalSize is the size of a terminal in characters.
type TerminalSize struct {
	Rows    uint16 `json:"rows"`
	Columns uint16 `json:"columns"`
}

// ExecControl is a message that the client sends on a session's control stream, to resize the
// terminal or stop the command.
type ExecControl struct {
	Size *TerminalSize `json:"size,omitempty"`
	Stop string        `json:"stop,omitempty"` // interrupt or cancel
}

// SessionEnd is the only message that the worker sends on a session's control stream. For a
// forwarded port, it is empty, and means that the task has ended.
type SessionEnd struct {
	Result ExecResult `json:"result,omitzero"`
	Error  *Error     `json:"error,omitempty"` // set if the command didn't start
}

// ExecResult says how a command inside a task has ended. The fields are as in TaskStatus.
type ExecResult struct {
	Reason   tasks.Code `json:"reason"`
	ExitCode int        `json:"exit_code"`
	Signal   string     `json:"signal"`
	Error    string     `json:"error"`
}
