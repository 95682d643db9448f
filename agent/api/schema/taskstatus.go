package schema

import (
	"encoding/json"
	"time"

	"github.com/scagent/scagent/tasks"
)

// TaskStatus is a task as GET /v1/tasks/{id} and `submit -json` show it.
type TaskStatus struct {
	ID             tasks.ID        `json:"id"`
	Run            tasks.ID        `json:"run"`
	Retry          tasks.ID        `json:"retry,omitzero"`   // with job=1: the task of a retry, whose result this is
	Rounds         []tasks.ID      `json:"rounds,omitempty"` // in lists with job=1: as in RunSummary, those that have repeated the task
	Index          int             `json:"index"`
	Worker         string          `json:"worker"`
	WorkerID       string          `json:"worker_id"`
	Kind           tasks.Kind      `json:"kind"`
	State          tasks.State     `json:"state"`
	Reason         tasks.Code      `json:"reason"` // a word that never changes: "", exit, signal, timeout, …
	ExitCode       int             `json:"exit_code"`
	Code           int             `json:"code"` // the name of exit_code in strongloop/supercluster
	Signal         string          `json:"signal"`
	Stdout         *string         `json:"stdout,omitempty"`
	StdoutBase64   []byte          `json:"stdout_base64,omitempty"`
	StdoutCutBytes int64           `json:"stdout_cut_bytes,omitempty"`
	Stderr         *string         `json:"stderr,omitempty"`
	StderrBase64   []byte          `json:"stderr_base64,omitempty"`
	StderrCutBytes int64           `json:"stderr_cut_bytes,omitempty"`
	Result         json.RawMessage `json:"result"`
	Error          string          `json:"error"`
	Notice         string          `json:"notice,omitempty"` // a remark about a task that is done
	Cause          *tasks.Cause    `json:"cause,omitempty"`  // the facts behind Error or Notice; nil if Reason says all
	Attempt        uint32          `json:"attempt"`
	Waits          string          `json:"waits,omitempty"` // why a queued task waits, how a running one is prepared, or why one that has run cannot end
	Wait           *tasks.Wait     `json:"wait,omitempty"`  // Waits as a code with fields
	QueuedAt       *Time           `json:"queued_at"`
	StartedAt      *Time           `json:"started_at"`
	FinishedAt     *Time           `json:"finished_at"`
	UserSeconds    float64         `json:"user_seconds"`
	SystemSeconds  float64         `json:"system_seconds"`
	MaxRSSBytes    int64           `json:"max_rss_bytes"`
	Outputs        []OutputStatus  `json:"outputs,omitempty"`
	KeptChanges    *OutputStatus   `json:"kept_changes,omitempty"` // a tree, see project.KeptChanges
	Temp           []OutputStatus  `json:"temp,omitempty"`         // the files that stay on the worker
	TempDirs       []OutputStatus  `json:"temp_dirs,omitempty"`
	TempUsed       []byte          `json:"temp_used,omitempty"` // see tasks.Outcome
	// Origin says where the files belong on the host of the submitter.
	Origin *tasks.Origin `json:"origin,omitempty"`
	Steps  []StepStatus  `json:"steps,omitempty"` // of a git task

	// PeakMemoryBytes is that of all its processes together, if it had several.
	PeakMemoryBytes int64   `json:"peak_memory_bytes,omitempty"`
	FetchingSeconds float64 `json:"fetching_seconds,omitempty"` // this and the next are as in tasks.Cost
	SetupSeconds    float64 `json:"setup_seconds,omitempty"`

	// Reused says that the task has not run, and has the result of an earlier one.
	Reused bool `json:"reused,omitempty"`

	// TrustedWorker says that the files, and a value of Python, come from a host with more than a worker token. Releases up to 5 do not set it.
	TrustedWorker bool `json:"trusted_worker,omitempty"`

	Name     string          `json:"name,omitempty"`      // of the submission
	Command  string          `json:"command,omitempty"`   // one line: the command line, or the name of the script, function or repository
	Input    string          `json:"input,omitempty"`     // of map, in one line
	LastLine string          `json:"last_line,omitempty"` // of standard error, where the program failed
	Attempts []AttemptStatus `json:"attempts,omitempty"`  // the last 21, if there were several; not in lists

	Owner       string `json:"owner,omitempty"`        // USER@HOST; jobs of older versions have none
	CancelledBy string `json:"cancelled_by,omitempty"` // USER@HOST

	Image       string `json:"image,omitempty"`        // as the submitter named it
	ImageDigest string `json:"image_digest,omitempty"` // for which that name stood
	Setup       string `json:"setup,omitempty"`        // in one line

	Checkpoint *CheckpointStatus `json:"checkpoint,omitempty"` // not in events and in lists of tasks

	// EarlierStarts is how often the task had started before this attempt, up to tasks.MaxPast. Attempt also counts
	// the offers that no worker has started.
	EarlierStarts int `json:"earlier_starts,omitempty"`

	TimeoutSeconds float64 `json:"timeout_seconds,omitempty"` // of each attempt, until the task ends; not in events
	Stopping       bool    `json:"stopping,omitempty"`        // it was cancelled, and has not ended yet; not in events

	// Phase says what a running task waits for before its program starts. Events lack it.
	Phase tasks.Phase `json:"phase,omitempty"`
}

// AttemptStatus is an attempt at a task.
type AttemptStatus struct {
	Attempt    uint32     `json:"attempt"`
	Worker     string     `json:"worker"`
	WorkerID   string     `json:"worker_id"`
	Reason     tasks.Code `json:"reason"` // this and the following fields are as in TaskStatus
	ExitCode   int        `json:"exit_code"`
	Signal     string     `json:"signal"`
	Error      string     `json:"error"`
	StartedAt  *Time      `json:"started_at"`
	FinishedAt *Time      `json:"finished_at"` // nil: it still runs

	Cause *tasks.Cause `json:"cause,omitempty"`

	// OutputBytes is how much an attempt that does not count has written, if its output is kept. See AttemptParameter.
	OutputBytes int64 `json:"output_bytes,omitempty"`
}

// StepStatus is a command of a git task.
type StepStatus struct {
	Stage    string `json:"stage"` // pre, cmd or post
	Command  string `json:"command"`
	ExitCode int    `json:"exit_code"`
	Signal   string `json:"signal"`
}

// OutputStatus is an output file of a task.
type OutputStatus struct {
	Name          string `json:"name"`
	NameBase64    []byte `json:"name_base64,omitempty"` // replaces a name that is not UTF-8
	Mode          uint32 `json:"mode"`                  // permission bits
	Type          string `json:"type,omitempty"`        // as InputSpec.Type
	Size          int64  `json:"size"`
	ContentBase64 []byte `json:"content_base64,omitempty"`
	Blob          string `json:"blob,omitempty"`

	ModTime time.Time `json:"mod_time,omitzero"` // only of temporary files
}
