package api

import (
	"encoding/json"
	"time"

	"github.com/scagent/scagent/tasks"
)

// TaskStatus is a task as GET /v1/tasks/{id} and `submit -json` show it.
type TaskStatus struct {
	ID             tasks.ID        `json:"id"`
	Run            tasks.ID        `json:"run"`
	Retry          tasks.ID        `json:"retry,omitzero"`   // with job=1: if a retry produced this result, the ID of the task in that retry
	Rounds         []tasks.ID      `json:"rounds,omitempty"` // in lists with job=1: the retries that repeated this task, as in RunSummary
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
	Notice         string          `json:"notice,omitempty"` // a remark about a successful task
	Cause          *tasks.Cause    `json:"cause,omitempty"`  // the details of Error or Notice as fields; nil if there are none
	Attempt        uint32          `json:"attempt"`
	Waits          string          `json:"waits,omitempty"` // why a queued task is waiting, how a running one is being prepared, or why one that has run can't end
	Wait           *tasks.Wait     `json:"wait,omitempty"`  // the structured form of Waits
	QueuedAt       *Time           `json:"queued_at"`
	StartedAt      *Time           `json:"started_at"`
	FinishedAt     *Time           `json:"finished_at"`
	UserSeconds    float64         `json:"user_seconds"`
	SystemSeconds  float64         `json:"system_seconds"`
	MaxRSSBytes    int64           `json:"max_rss_bytes"`
	Outputs        []OutputStatus  `json:"outputs,omitempty"`
	KeptChanges    *OutputStatus   `json:"kept_changes,omitempty"` // a failed task's unapplied changes to the project, as a tree
	LeftChanges    *OutputStatus   `json:"left_changes,omitempty"` // the worker's copy of KeptChanges, next to the files that the tree omits
	Temp           []OutputStatus  `json:"temp,omitempty"`         // temporary files (-out-temp), which stay on the worker
	TempDirs       []OutputStatus  `json:"temp_dirs,omitempty"`
	TempUsed       []byte          `json:"temp_used,omitempty"` // as in tasks.Outcome
	// Origin says where the files belong on the host of the submitter.
	Origin *tasks.Origin `json:"origin,omitempty"`
	Steps  []StepStatus  `json:"steps,omitempty"` // of a git task

	// PeakMemoryBytes is the peak memory of all the task's processes together. It is set only if
	// there were several.
	PeakMemoryBytes int64   `json:"peak_memory_bytes,omitempty"`
	FetchingSeconds float64 `json:"fetching_seconds,omitempty"` // this and SetupSeconds are as in tasks.Cost
	SetupSeconds    float64 `json:"setup_seconds,omitempty"`

	// Reused is set if the task didn't run, and got an earlier task's result instead.
	Reused bool `json:"reused,omitempty"`

	// TrustedWorker is set if the output files, and any Python return value, come from a host that
	// has more rights than a worker token gives.
	TrustedWorker bool `json:"trusted_worker,omitempty"`

	Name     string          `json:"name,omitempty"`      // the job's name
	Key      string          `json:"key,omitempty"`       // the job's key
	Command  string          `json:"command,omitempty"`   // one line: the command line, or the name of the script, function or repository
	Input    string          `json:"input,omitempty"`     // the task's input in a map job, on one line
	LastLine string          `json:"last_line,omitempty"` // the last line of standard error, if the program failed
	Attempts []AttemptStatus `json:"attempts,omitempty"`  // the last 21, if there were several; not in lists

	Owner       string `json:"owner,omitempty"`        // USER@HOST; some stored jobs have none
	CancelledBy string `json:"cancelled_by,omitempty"` // USER@HOST

	Image       string `json:"image,omitempty"`        // the name that the submitter gave
	ImageDigest string `json:"image_digest,omitempty"` // the digest that Image resolved to
	Setup       string `json:"setup,omitempty"`        // the setup command, on one line

	Checkpoint *CheckpointStatus `json:"checkpoint,omitempty"` // omitted in events and task lists

	// EarlierStarts is how many times the task had started before this attempt, up to
	// tasks.MaxPast. Attempt differs in that it also counts the times when the task was offered to
	// a worker but didn't start.
	EarlierStarts int `json:"earlier_starts,omitempty"`

	TimeoutSeconds float64 `json:"timeout_seconds,omitempty"` // the limit for each attempt; omitted in events and once the task has ended
	Stopping       bool    `json:"stopping,omitempty"`        // it was cancelled, but hasn't ended yet; omitted in events

	// Phase says what a running task is waiting for before its program starts. It is omitted in
	// events.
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

	// OutputBytes is how much output this attempt wrote, if it isn't the attempt that counts and
	// its output was kept. Use AttemptParameter to read that output.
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
	NameBase64    []byte `json:"name_base64,omitempty"` // used instead of Name if that isn't valid UTF-8
	Mode          uint32 `json:"mode"`                  // permission bits
	Type          string `json:"type,omitempty"`        // as InputSpec.Type, or TypeTree
	Size          int64  `json:"size"`
	ContentBase64 []byte `json:"content_base64,omitempty"`
	Blob          string `json:"blob,omitempty"`

	ModTime time.Time `json:"mod_time,omitzero"` // set only for temporary files
}
