package tasks

import (
	"bytes"
	"encoding/json"
	"errors"
	"time"

	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// State is the state of a task. StateDone, StateFailed, StateCancelled and StateLost are final.
type State string

// The states of a task.
const (
	StateQueued    State = "queued"
	StateRunning   State = "running"
	StateDone      State = "done"      // exited with status 0, or returned a result
	StateFailed    State = "failed"    // ran and failed, or could not be started
	StateCancelled State = "cancelled" // stopped on request
	StateLost      State = "lost"      // the last attempt's worker was lost, or no worker could be reached
)

// Final reports whether a task in this state has ended, so that its state never changes again.
func (s State) Final() bool {
	return s == StateDone || s == StateFailed || s == StateCancelled || s == StateLost
}

// Encoding says how a function's argument or return value is encoded.
type Encoding uint8

// The values of Encoding. NoValue means that there is no value, and Msgpack is the format of Pack.
const (
	NoValue Encoding = 0
	JSON    Encoding = 1
	Msgpack Encoding = 2
)

// Outcome describes how one attempt of a task ended. Result embeds the Outcome of the last attempt.
type Outcome struct {
	Code   Code   // OK if the attempt succeeded
	Exit   int    // the exit status, if Code is Exit, NotFound or NotExecutable
	Signal string // the signal that ended the program, such as "SIGKILL"
	Text   string // one line about what went wrong, or a warning after a success
	Fault  Fault  // whether the task or the worker is to blame for a failure

	// TrustedWorker is set by the master. It says that the files, and the return value of a Python
	// function, come from a worker that has more rights than a worker token gives.
	TrustedWorker bool `json:",omitempty"`

	// Reused is set by the master. It says that the task didn't run, and got the result of an
	// earlier task instead (see Options.Reuse).
	Reused bool `json:",omitempty"`

	// Cause gives further details as fields, for programs that shouldn't parse Text. It is nil if
	// there are none.
	Cause *Cause `json:",omitempty"`

	Value    []byte // the function's encoded return value; see Func.Result and Result.JSONValue
	Encoding Encoding

	Outputs []OutputFile // the files that the task returns
	Steps   []Step       // the commands of a Git task, in the order in which they ran

	// Temp lists the files and symbolic links that match Task.OutputsTemp. Their contents stay on
	// the worker. It is set only after a success.
	Temp []OutputFile `json:",omitempty"`
	// TempDirs lists the directories that match Task.OutputsTemp.
	TempDirs []OutputFile `json:",omitempty"`
	// TempUsed is for scagent's own use. It identifies the temporary files of earlier jobs on
	// which this result, or the task's checkpoint, is based.
	TempUsed string `json:"-"`

	Started, Finished time.Time     // by the worker's clock
	User, System      time.Duration // the CPU time of the attempt's processes
	MaxRSS            int64         // the peak memory of the largest process, in bytes
	Cost              *Cost         `json:",omitempty"`

	StdoutBytes, StderrBytes int64 // the total number of bytes written to each stream
}

// OutputFile is a file that a task has created and returns to its submitter.
type OutputFile struct {
	Name string // slash-separated, relative to the work directory
	Mode uint32 // as in Input.Mode, or TreeMode for a tree of files
	// ModTime is the modification time, and is set only for temporary files. With Task.PackOutputs,
	// the times of other files are recorded in the tree.
	ModTime time.Time
	Content
}

// Step is one of the commands that a Git task ran; see Outcome.Steps.
type Step struct {
	Stage   string // "pre", "cmd" or "post"
	Command string // as it would be typed in a shell
	Exit    int    // exit status
	Signal  string // the signal that ended the command, such as "SIGKILL"
}

// Result is the result of a task. It also describes the current state of a task that hasn't ended.
// Call Err to find out whether the task succeeded, and Func.Result to decode a function's return
// value.
type Result struct {
	// ID identifies the task, and Run identifies its job.
	ID, Run    ID
	Index      int // the task's position in its job, from 0
	Kind       Kind
	State      State
	Worker     string // the name of the last attempt's worker
	WorkerID   string
	Attempt    uint32 // the number of the last attempt, or 0 if there was none
	Stopping   bool   // the task was cancelled, but hasn't ended yet
	QueuedAt   time.Time
	FinishedAt time.Time // when the master recorded the result

	// Retry is the ID of the latest task that has rerun this one, and to which this result belongs.
	// It is set only if a job is reported together with its retries.
	Retry ID

	// Waits says in words why a queued task hasn't started yet, or what is holding up a running
	// one, such as its preparation or a silent worker.
	Waits string
	// Wait gives the same reason as Waits, as a code with fields. It is nil if Waits is empty.
	Wait *Wait `json:",omitempty"`
	// Phase says what a task that has a worker is waiting for before its program starts, and is
	// empty otherwise. It isn't set in events.
	Phase Phase `json:",omitempty"`
	// Timeout is the time limit for each attempt, or 0 if there is none. It is set only until the
	// task ends.
	Timeout time.Duration

	// Name is the job's Options.Name, Line is the task's command (see Task.Line), and Input is its
	// Task.InputText. They are set in replies to queries about a task, and in the result that the
	// task ends with unless it is Ephemeral, as a call of Func.Call is.
	Name, Line, Input string

	// Key is the job's Options.Key.
	Key string `json:",omitempty"`

	// Owner is the job's Options.Owner. CancelledBy is the user who cancelled the task, also as
	// USER@HOST, if that is known.
	Owner, CancelledBy string `json:",omitempty"`

	// Environment summarizes the task's image and setup. It is nil if the task has neither, and
	// whenever Line is empty.
	Environment *Environment `json:",omitempty"`

	// Checkpoint describes the task's saved checkpoint, or why it couldn't be saved. It is nil if
	// there is nothing to report, and is set only in replies about a single task and in the list of
	// a job's checkpoints.
	Checkpoint *SavedCheckpoint `json:",omitempty"`

	// Origin says where the task's files belong on the submitter's host. It is set only in results
	// with files.
	Origin *Origin

	// Past lists the task's earlier attempts, up to the last MaxPast.
	Past []PastAttempt

	Outcome

	Stdout, Stderr       []byte // the stored output, which is only the start and the end if it was long
	StdoutCut, StderrCut int64  // how many bytes are missing between the start and the end
	Order                []byte // only for package master: how Stdout and Stderr were interleaved

	// Load reads a function's return value that is too large for Value. It is nil otherwise.
	// Func.Result and JSONValue call it when needed.
	Load func() ([]byte, error) `json:"-"`

	// LastLine is the last line of a failed program's standard error. Lists of tasks set it instead
	// of Stderr. Use Said, which works in both cases.
	LastLine string
}

// Said returns the last line of a failed program's standard error, for display. For Node.js, it
// returns the line with the error instead. It returns "" if there is no such line, or if the task
// didn't fail with an exit status or a signal.
func (r *Result) Said() string {
	programFailed := r.State == StateFailed && (r.Code == Exit || r.Code == Signalled)
	if r.LastLine != "" || !programFailed {
		return r.LastLine
	}

	tail := r.Stderr[max(0, len(r.Stderr)-maxSaidBytes):]
	text := bytes.TrimSpace(colours.ReplaceAll(tail, nil))
	text = causeLine(text)
	if n := len(text) - MaxLineBytes/2; n > 0 { // keep the end of a long message, which is the most informative part
		text = append([]byte("…"), text[n:]...)
	}
	return phrase.Line(string(text))
}

// maxSaidBytes is how much of the standard error Said looks at.
const maxSaidBytes = 16 << 10

// colours matches terminal escape sequences, such as colour codes.
var colours = text.MustCompile(`\x1b\[[0-9;:?]*[ -/]*[@-~]`)

// MaxPast is the maximum number of earlier attempts in Result.Past.
const MaxPast = 20

// PastAttempt describes an earlier attempt of a task, after which the task was or will be tried
// again. N is its number, from 1, and most other fields are as in Outcome.
type PastAttempt struct {
	N                uint32
	Worker, WorkerID string
	Started, Ended   time.Time // Started is zero if the attempt isn't known to have started
	Code             Code      // why another attempt was necessary
	Exit             int
	Signal           string
	Text             string
	Cause            *Cause `json:",omitempty"`
	OutputBytes      int64  // the size of its output if that is stored, and otherwise 0
	StartFailed      bool   `json:",omitempty"` // the worker couldn't start the task; Started is when it tried
}

// Err returns nil if the task succeeded, and otherwise a *RunError. If the task hasn't ended yet,
// the error matches ErrOutcomeUnknown.
func (r *Result) Err() error {
	if r.State == StateDone {
		return nil
	}

	e := &RunError{
		Task:    r.ID,
		Worker:  r.Worker,
		Attempt: r.Attempt,
		Code:    r.Code,
		Exit:    r.Exit,
		Text:    r.Text,
	}

	switch f := r.failure(); {
	case r.State == StateQueued || r.State == StateRunning:
		e.class = ErrOutcomeUnknown
		e.Text = "it is still " + string(r.State)
	case r.Kind == Function && r.Code == BadInput && len(r.Past) == 0:
		e.class = ErrNeverStarted
	case f.Code != "":
		e.coded = &CodedError{Code: f.Code, Details: f.Details, Err: errors.New(r.Text)}
	}
	return e
}

// JSONValue returns the function's return value as JSON, whatever its encoding, or null if there is
// none. It returns an error if the value can't be loaded or converted.
func (r *Result) JSONValue() (json.RawMessage, error) {
	b, err := r.value()
	switch {
	case err != nil:
		return nil, err
	case r.Encoding == NoValue:
		return json.RawMessage("null"), nil
	case r.Encoding == JSON:
		return b, nil
	}
	return PackedJSON(b)
}

func (r *Result) value() ([]byte, error) {
	if r.Load != nil {
		return r.Load()
	}
	return r.Value, nil
}
