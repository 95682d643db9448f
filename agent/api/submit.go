package api

import (
	"time"

	"github.com/scagent/scagent/tasks"
)

// SubmitRequest is the body of POST /v1/tasks.
type SubmitRequest struct {
	Task    TaskSpec     `json:"task"`
	Target  tasks.Target `json:"target"`
	Options OptionsSpec  `json:"options"`

	// Wait limits how long this request waits for workers, or is 0 for no limit. It is for callers
	// that repeat the request until Options.WaitWorkersSeconds have passed. It is sent in
	// WaitHeader.
	Wait time.Duration `json:"-"`
	// Unmatched tells the agent to queue a detached task even if no worker matches yet. It has no
	// effect if the job names its workers, or expects several. It is sent in UnmatchedHeader.
	Unmatched bool `json:"-"`
}

// WaitHeader carries SubmitRequest.Wait, formatted as a Go duration.
const WaitHeader = "Scagent-Wait"

// UnmatchedHeader is present if SubmitRequest.Unmatched is set.
const UnmatchedHeader = "Scagent-Unmatched"

// BatchRequest is the first line of the body of POST /v1/batches. Each other line is a BatchTask.
type BatchRequest struct {
	Target  tasks.Target `json:"target"`
	Options OptionsSpec  `json:"options"`
	// Limit is the maximum number of unfinished tasks. The agent reads the rest of the body
	// as tasks end. Absent: 10,000.
	Limit int `json:"limit,omitempty"`
	// Kept puts the output that the agent retains for each task into the task's result, instead of
	// streaming all output as events.
	Kept bool `json:"kept,omitempty"`
	// Starts requests an event when an attempt starts.
	Starts bool `json:"starts,omitempty"`
	// Detached runs the batch in the background. The agent reads all the tasks and stores them on
	// disk, and only then responds with a Submitted and starts them. If anything fails before that,
	// no task is kept.
	Detached bool `json:"detached,omitempty"`
	// InMemory keeps the tasks out of the journal. Each task's contents are released when it ends,
	// so the batch can't be retried, and it doesn't survive the agent. Unlike ephemeral tasks,
	// these tasks appear in lists.
	InMemory bool `json:"in_memory,omitempty"`
	// Rejoinable lets the batch continue after a restart of the agent, if the client then sends a request with Rejoin.
	Rejoinable bool `json:"rejoinable,omitempty"`
	// Detachable promises that the client of a rejoinable batch will send all its remaining tasks
	// when it receives a DetachBegun notice.
	Detachable bool `json:"detachable,omitempty"`
	// Rejoin continues a rejoinable batch. The other fields are then ignored, except for Target,
	// Kept and Starts.
	Rejoin *Rejoin `json:"rejoin,omitempty"`
	// Joblog is a name shared by all batches that use the same job log. With Resumes, tasks
	// continue from the checkpoints of equal tasks in those batches.
	Joblog  string `json:"joblog,omitempty"`
	Resumes bool   `json:"resumes,omitempty"`
	// Ordered asks the clients that follow the batch to show its output in task order.
	Ordered bool `json:"ordered,omitempty"`

	// Command is the command as the user typed it. It is sent in CommandHeader.
	Command string `json:"-"`
	// ClientHalt tells the agent the condition on which the client will halt the batch, in the
	// syntax of OptionsSpec.Halt. To have the agent halt the batch, use Options.Halt instead. It is
	// sent in ClientHaltHeader.
	ClientHalt string `json:"-"`
}

// ClientHaltHeader carries BatchRequest.ClientHalt.
const ClientHaltHeader = "Scagent-Client-Halt"

// ProjectFileHeader is set when downloading one of a project's output files, and carries the
// output's name. It is escaped like CommandHeader.
const ProjectFileHeader = "Scagent-Project-File"

// CommandHeader carries BatchRequest.Command, escaped with url.PathEscape.
const CommandHeader = "Scagent-Command"

// Submitted answers POST /v1/tasks. Several reports whether the target allows several
// workers, which determines how clients print the output.
type Submitted struct {
	Run     tasks.ID        `json:"run"`
	Several bool            `json:"several"`
	Tasks   []SubmittedTask `json:"tasks"`
	// Missing lists workers that would match the target, but have failed or left lately.
	Missing []MissingWorker `json:"missing,omitempty"`
	// LeftOut names the workers that match the target but get no task, and says why: they are too
	// old, can't provide the setup, the mounts or the image, or require an image.
	LeftOut string `json:"left_out,omitempty"`
	// LeftOutWorkers is the structured form of LeftOut.
	LeftOutWorkers []tasks.LeftOutWorker `json:"left_out_workers,omitempty"`
	// BacklogLimit is set if the owner's other unfinished jobs have one of this job's limits with
	// a different number. It is the limit as those jobs have it.
	BacklogLimit tasks.Limit `json:"backlog_limit,omitzero"`
	// LimitsPerHost says that the job has limits, and that other hosts can submit jobs which don't
	// count toward them, because the pool has no keepers.
	LimitsPerHost bool `json:"limits_per_host,omitempty"`
	// Unmatched says why no worker matches the job at the moment.
	Unmatched string `json:"unmatched,omitempty"`
	// Duplicate says that nothing was submitted: this is an earlier job with the same key.
	Duplicate bool `json:"duplicate,omitempty"`
	// From is the id of the node that has handed the job to the keepers. It is empty for other jobs.
	From string `json:"from,omitempty"`
	// TakesInputText is set if the agent accepts input_text in the tasks of this batch.
	TakesInputText bool `json:"takes_input_text,omitempty"`
	// InBatch is set when following a single task that belongs to a batch.
	InBatch bool `json:"in_batch,omitempty"`
	// JobSeveral is set if the run is a retry of a job for several workers. Its files then belong
	// in a separate directory for each worker.
	JobSeveral bool `json:"job_several,omitempty"`
	// Search is set if the run stops after a given number of successes. RunSummary.Found reports
	// whether it has reached that number.
	Search bool `json:"search,omitempty"`
	// Schedule is set if the job is a schedule. The results then belong to the runs that it starts,
	// and RunOverview.Schedule identifies the last one.
	Schedule bool `json:"schedule,omitempty"`
	// Retries is set if failed tasks are run again, as requested by OptionsSpec.Retry.
	Retries bool `json:"retries,omitempty"`
	// Checkpoints is set if a task that restarts may continue from a checkpoint.
	Checkpoints bool `json:"checkpoints,omitempty"`
	// Rejoinable confirms that the agent has accepted BatchRequest.Rejoinable.
	Rejoinable bool `json:"rejoinable,omitempty"`
	// Accepted is set in response to a Rejoin. The agent already has the first Accepted tasks, and
	// the client must send the rest again.
	Accepted int `json:"accepted,omitempty"`
	// Unsent is set in response to a Rejoin. It is the number of lines marked BatchTask.Unsent that
	// the agent has already stored.
	Unsent int `json:"unsent,omitempty"`
	// Ordered repeats BatchRequest.Ordered for clients that follow the batch later. Like Search and
	// Retries, it isn't set in the response that starts a batch.
	Ordered bool `json:"ordered,omitempty"`
}

// MissingWorker is a worker that would match a job's target, but has recently failed or left. Text
// is a one-line description.
type MissingWorker struct {
	ID     string `json:"id"`
	Name   string `json:"name"`
	Status string `json:"status"` // failed or left
	Since  Time   `json:"since"`
	Text   string `json:"text"`
}

// SubmittedTask is a task of a run; Worker is empty until it has one.
type SubmittedTask struct {
	ID     tasks.ID `json:"id"`
	Worker string   `json:"worker"`
}

// DryRun answers POST /v1/tasks?dry_run=1.
type DryRun struct {
	Workers []DryRunWorker `json:"workers"`
	Error   *Error         `json:"error,omitempty"` // the error that a submission would return
}

// DryRunWorker reports whether a worker would get the task, and why.
type DryRunWorker struct {
	ID    string `json:"id"`
	Name  string `json:"name"`
	Takes bool   `json:"takes"`
	Why   string `json:"why"`
	// TokenOnly is set if the worker has authenticated with only a worker token. It is reported
	// only for a task with secret variables or standard input whose target isn't Trusted.
	TokenOnly bool `json:"token_only,omitempty"`
}

// Blob is the response to PUT /v1/blobs. It contains the size of the content and its hash, which
// tasks use to refer to it.
type Blob struct {
	Blob string `json:"blob"`
	Size int64  `json:"size"`
}
