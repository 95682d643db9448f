package schema

import (
	"time"

	"github.com/scagent/scagent/tasks"
)

// SubmitRequest is the body of POST /v1/tasks.
type SubmitRequest struct {
	Task    TaskSpec     `json:"task"`
	Target  tasks.Target `json:"target"`
	Options OptionsSpec  `json:"options"`

	// Wait limits how long this request waits for workers; 0: no limit. It is for callers that
	// repeat the request until Options.WaitWorkersSeconds have passed. It travels as
	// WaitHeader, which older agents ignore.
	Wait time.Duration `json:"-"`
	// Unmatched has the agent queue a detached task while no worker matches. It travels in UnmatchedHeader, which older
	// agents ignore.
	Unmatched bool `json:"-"`
}

// WaitHeader has the Wait of a SubmitRequest, as a Go duration.
const WaitHeader = "Scagent-Wait"

// UnmatchedHeader is set if a SubmitRequest is Unmatched.
const UnmatchedHeader = "Scagent-Unmatched"

// BatchRequest is the first line of the body of POST /v1/batches. Each other line is a BatchTask.
type BatchRequest struct {
	Target  tasks.Target `json:"target"`
	Options OptionsSpec  `json:"options"`
	// Limit is the maximum number of unfinished tasks. The agent reads the rest of the body
	// as tasks end. Absent: 10,000.
	Limit int `json:"limit,omitempty"`
	// Kept requests the kept part of the output in the result of each task, instead of
	// events with all output.
	Kept bool `json:"kept,omitempty"`
	// Starts requests an event when an attempt starts.
	Starts bool `json:"starts,omitempty"`
	// Detached hands the tasks over: the answer is a Submitted, which comes when all tasks were read and are on disk. The
	// tasks start then. If anything fails before, none of them is left.
	Detached bool `json:"detached,omitempty"`
	// InMemory keeps the tasks out of the journal. The contents of a task are released at its end, so the batch cannot be
	// retried, and it ends with the agent. Unlike ephemeral tasks, its tasks are listed.
	InMemory bool `json:"in_memory,omitempty"`
	// Rejoinable lets the batch continue after a restart of the agent, if the client then sends a request with Rejoin.
	Rejoinable bool `json:"rejoinable,omitempty"`
	// Detachable says that the client of a rejoinable batch adds all its tasks after a notice with DetachBegun.
	Detachable bool `json:"detachable,omitempty"`
	// Rejoin continues a rejoinable batch. Of the other fields, only Target, Kept and Starts count then.
	Rejoin *Rejoin `json:"rejoin,omitempty"`
	// Joblog and Resumes are those of tasks.Options.
	Joblog  string `json:"joblog,omitempty"`
	Resumes bool   `json:"resumes,omitempty"`
	// Ordered asks the clients that follow the batch to show its outputs in the order of its tasks.
	Ordered bool `json:"ordered,omitempty"`

	// Command is the command as it was typed, see tasks.Options. It travels in CommandHeader, which older agents ignore.
	Command string `json:"-"`
	// ClientHalt is the condition on which the client halts the batch, as in OptionsSpec. It travels in ClientHaltHeader.
	// With Options.Halt in its place, the agent halts the batch.
	ClientHalt string `json:"-"`
}

// ClientHaltHeader has the ClientHalt of a BatchRequest. Older agents ignore it.
const ClientHaltHeader = "Scagent-Client-Halt"

// ProjectFileHeader has the name of an output of a project, in the request for that file. It is escaped like CommandHeader.
const ProjectFileHeader = "Scagent-Project-File"

// CommandHeader has the Command of a BatchRequest, escaped as a part of the path of a URL.
const CommandHeader = "Scagent-Command"

// Submitted answers POST /v1/tasks. Several reports whether the target allows several
// workers, which determines how clients print the output.
type Submitted struct {
	Run     tasks.ID        `json:"run"`
	Several bool            `json:"several"`
	Tasks   []SubmittedTask `json:"tasks"`
	// Missing lists workers that would match the target, but have failed or left lately.
	Missing []MissingWorker `json:"missing,omitempty"`
	// LeftOut names the workers of the target that get no task because of their age, a setup, an image or the lack of an
	// image, and why.
	LeftOut string `json:"left_out,omitempty"`
	// LeftOutWorkers is LeftOut as fields. Older agents give only the text.
	LeftOutWorkers []tasks.LeftOutWorker `json:"left_out_workers,omitempty"`
	// OlderWorkers names the workers that may get tasks of a detached job, and stop them 10 minutes after they have lost
	// the agent that keeps it.
	OlderWorkers string `json:"older_workers,omitempty"`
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
	// TakesInputText says that the tasks of a batch may have input_text, which older agents reject.
	TakesInputText bool `json:"takes_input_text,omitempty"`
	// InBatch says, in the events of one task, that its run is a batch.
	InBatch bool `json:"in_batch,omitempty"`
	// JobSeveral says that the run is a retry of a job for several workers. Its files belong in the directories of these.
	JobSeveral bool `json:"job_several,omitempty"`
	// Search says that the run halts after a number of successes, see RunSummary.Found.
	Search bool `json:"search,omitempty"`
	// Schedule says that the job is a schedule. Its runs have the results, see RunOverview.Schedule.
	Schedule bool `json:"schedule,omitempty"`
	// Retries says that tasks run again after a failure, see OptionsSpec.
	Retries bool `json:"retries,omitempty"`
	// Rejoinable says that the agent has accepted that field of a BatchRequest.
	Rejoinable bool `json:"rejoinable,omitempty"`
	// Accepted answers a Rejoin: the batch has this many of the first tasks, and the client must send the others again.
	Accepted int `json:"accepted,omitempty"`
	// Unsent answers a Rejoin with the number of lines with BatchTask.Unsent that the batch has stored.
	Unsent int `json:"unsent,omitempty"`
	// Ordered is that of the BatchRequest.
	Ordered bool `json:"ordered,omitempty"`
}

// MissingWorker is a worker of Submitted.Missing. Text describes it in a line.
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
	// TokenOnly says that the worker has proved only a worker token. It is set only for a task with secret variables
	// whose target is not Trusted.
	TokenOnly bool `json:"token_only,omitempty"`
}

// Blob answers PUT /v1/blobs with the hash of the content, by which tasks refer to it, and
// its size.
type Blob struct {
	Blob string `json:"blob"`
	Size int64  `json:"size"`
}
