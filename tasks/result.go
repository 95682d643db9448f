package tasks

import (
	"bytes"
	"encoding/json"
	"errors"
	"time"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// State is the state of a task. Done, Failed, Cancelled and Lost are final.
type State string

// The states of a task.
const (
	StateQueued    State = "queued"
	StateRunning   State = "running"
	StateDone      State = "done"      // exit status 0, or a returned result
	StateFailed    State = "failed"    // ran and failed, or could not be started
	StateCancelled State = "cancelled" // stopped on request
	StateLost      State = "lost"      // the worker of every attempt was lost
)

// Final reports whether the state never changes again.
func (s State) Final() bool {
	return s == StateDone || s == StateFailed || s == StateCancelled || s == StateLost
}

// Encoding is the encoding of a function's value.
type Encoding uint8

// The encodings of values.
const (
	NoValue Encoding = 0
	JSON    Encoding = 1
	Msgpack Encoding = 2
)

// Outcome is the end of one attempt, as its runner reports it.
type Outcome struct {
	Code   Code   // OK when it succeeded
	Exit   int    // exit status, when Code is Exit, NotFound or NotExecutable
	Signal string // "SIGKILL", when a signal ended it
	Text   string // one line: what went wrong, or a remark about a task that succeeded
	Fault  Fault  // what caused the failure

	// TrustedWorker says that the files, and a value of Python, come from a host with more than a worker token. The master sets it.
	TrustedWorker bool `json:",omitempty"`

	// Reused says that the task has not run, and has the result of an earlier one. The master sets it.
	Reused bool `json:",omitempty"`

	// Cause has the facts behind Text. It is nil if Code says all.
	Cause *Cause `json:",omitempty"`

	Value    []byte // the value that a function returned
	Encoding Encoding

	Outputs []OutputFile // files to return
	Steps   []Step       // the commands of a git task, in the order in which they ran

	// Temp are the files and symbolic links that match Task.OutputsTemp. Their blobs stay on the worker. Only an attempt
	// that has succeeded has any.
	Temp []OutputFile `json:",omitempty"`
	// TempDirs are the directories that match. Workers up to release 5 report none.
	TempDirs []OutputFile `json:",omitempty"`
	// TempUsed identifies the temporary files of earlier jobs on which this result, or the checkpoint of its task, rests.
	// It is only for the master.
	TempUsed string `json:"-"`

	Started, Finished time.Time     // by the worker's clock
	User, System      time.Duration // CPU time of its processes
	MaxRSS            int64         // peak memory of its largest process, bytes
	Cost              *Cost         `json:",omitempty"`

	StdoutBytes, StderrBytes int64 // bytes written in all
}

// ProgressText begins a notice about the transfer of an input, which replaces the one before. Nothing follows
// when the transfer has ended.
const ProgressText = "sending an input: "

// PreparingText begins a notice about the workers that prepare tasks, as in "n2 sets up, 40 s". It replaces the one
// before. Nothing follows when the preparations have ended.
const PreparingText = "preparing: "

// KilledText begins the Text of a task that succeeded and left processes running. Their names follow.
const KilledText = "processes that it left running were killed: "

// ReplacedText begins the warning that inputs of a task have replaced files which its setup made. The warning is
// the last part of Text, also if the program has failed.
const ReplacedText = "-in replaces "

// OutputFile is a file that a task has made and that its submitter asked for.
type OutputFile struct {
	Name string // slash-separated, relative to the work directory
	Mode uint32 // as Input.Mode, or TreeMode
	// ModTime is as Input.ModTime. Only temporary files have it. With Task.PackOutputs the
	// tree has the times of the files.
	ModTime time.Time
	Content
}

// Step is one of several commands that an attempt ran.
type Step struct {
	Stage   string // "pre", "cmd" or "post"
	Command string // as typed in a shell
	Exit    int    // exit status
	Signal  string // "SIGKILL", when a signal ended it
}

// Result is the final result of a task. Answers about tasks that have not ended use it too.
type Result struct {
	ID, Run    ID
	Index      int // position in the run, from 0
	Kind       Kind
	State      State
	Worker     string // name of the worker of the last attempt
	WorkerID   string
	Attempt    uint32 // number of the last attempt, 0 if none was made
	Stopping   bool   // it was cancelled, and has not ended yet
	QueuedAt   time.Time
	FinishedAt time.Time // when the master recorded it

	// Retry is set where a job is shown with its retries. It is the id of the task that has repeated this one last, and
	// whose result this is.
	Retry ID

	// Waits says why a queued task has not started yet, or how the worker prepares a running one.
	Waits string
	// Wait is the same reason as a code with fields. It is nil if Waits is empty.
	Wait *Wait `json:",omitempty"`
	// Phase is empty unless the task has its worker, and waits for the start of its program. Events lack it.
	Phase Phase `json:",omitempty"`
	// Timeout is the time limit of each attempt, until the task ends. 0: it has none.
	Timeout time.Duration

	// Name is the name of the submission, Line the task's command line, see Task.Line, and
	// Input its InputText. Answers about a task have them, but the final result lacks them.
	Name, Line, Input string

	// Owner is that of the Options. CancelledBy names, in the same form, the user who has cancelled the task, if that is known.
	Owner, CancelledBy string `json:",omitempty"`

	// Environment is nil for a task without a setup and an image, and where Line is empty.
	Environment *Environment `json:",omitempty"`

	// Checkpoint is nil unless the master has a checkpoint for the task, or knows why it has none. Only answers about
	// one task have it.
	Checkpoint *SavedCheckpoint `json:",omitempty"`

	// Origin says where files of the task belong. Only results with files have it.
	Origin *Origin

	// Past are the earlier attempts, the last MaxPast of them.
	Past []PastAttempt

	Outcome

	Stdout, Stderr       []byte // the stored output: all of it, or its first and last part
	StdoutCut, StderrCut int64  // bytes missing between the two parts
	Order                []byte // how Stdout and Stderr alternate, for package master

	// Load returns the value of a function if it is too large for Value; otherwise Load is nil.
	Load func() ([]byte, error) `json:"-"`

	// LastLine is the last line of the standard error of a program that failed. Lists have it
	// instead of Stderr. See Said.
	LastLine string
}

// Said returns the last line of the standard error of a program that failed, for people. It is
// empty without such a line, or if the task ended otherwise. For Node.js it is the line with the error.
func (r *Result) Said() string {
	programFailed := r.State == StateFailed && (r.Code == Exit || r.Code == Signalled)
	if r.LastLine != "" || !programFailed {
		return r.LastLine
	}

	tail := r.Stderr[max(0, len(r.Stderr)-maxSaidBytes):]
	text := bytes.TrimSpace(colours.ReplaceAll(tail, nil))
	text = causeLine(text)
	if n := len(text) - MaxLineBytes/2; n > 0 { // the end of a long message says most
		text = append([]byte("…"), text[n:]...)
	}
	return Line(string(text))
}

// maxSaidBytes is how much of the standard error Said looks at.
const maxSaidBytes = 16 << 10

// colours matches the escape sequences of colours and the like.
var colours = text.MustCompile(`\x1b\[[0-9;:?]*[ -/]*[@-~]`)

// MaxPast is the number of earlier attempts that are stored for a task.
const MaxPast = 20

// PastAttempt is an attempt after which the task was tried again, or will be.
type PastAttempt struct {
	N                uint32
	Worker, WorkerID string
	Started, Ended   time.Time // as in the outcome; Started is zero if it is not known to have started
	Code             Code      // why another attempt was necessary
	Exit             int
	Signal           string
	Text             string
	Cause            *Cause `json:",omitempty"`
	OutputBytes      int64  // how much it has written, if its output is kept; otherwise 0
	StartFailed      bool   `json:",omitempty"` // the worker could not start the task, so Started is the time of its try
}

// Err returns nil for a task that is done, and otherwise a *RunError.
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

// JSONValue returns the value as JSON, whatever its encoding is; null if there is none.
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

// ValueFile is the name of the only output of a function whose value is too large to travel inside a
// message.
const ValueFile = "value"

// ValueName returns the name of the output with a large value, which is the last output. Python and Node tasks have files of
// their own, which may include one named ValueFile.
func (k Kind) ValueName() string {
	if k.HasCallee() {
		return ".scagent-value"
	}
	return ValueFile
}

// ValueContent returns the content of the output k.ValueName. It returns nil if the value is in o.Value, or
// if there is no value.
func (o *Outcome) ValueContent(k Kind) *Content {
	if !k.ReturnsValue() || len(o.Value) > 0 || len(o.Outputs) == 0 {
		return nil
	}

	last := &o.Outputs[len(o.Outputs)-1]
	if last.Name != k.ValueName() {
		return nil
	}
	return &last.Content
}
