package schema

import (
	"time"

	"github.com/scagent/scagent/tasks"
)

// RunStatus is the answer to GET /v1/tasks/{id} for the id of a run.
type RunStatus struct {
	Run     tasks.ID     `json:"run"`
	Several bool         `json:"several"`
	Tasks   []TaskStatus `json:"tasks"`
}

// RunSummary is an element of GET /v1/runs: a whole run.
type RunSummary struct {
	Run     tasks.ID `json:"run"`
	Name    string   `json:"name,omitempty"`
	Command string   `json:"command"` // as in TaskStatus; for map as it was typed, with its replacement strings
	Several bool     `json:"several"`
	Owner   string   `json:"owner,omitempty"` // as in TaskStatus
	Growing bool     `json:"growing"`         // more tasks may be added
	From    string   `json:"from,omitempty"`  // as in Submitted, while the run has not ended
	// Interrupted: the client of the run was gone before its end, or the run was stopped before its last input. So tasks are
	// missing or were cancelled.
	Interrupted bool `json:"interrupted,omitempty"`
	Stopping    bool `json:"stopping,omitempty"` // all tasks that have not ended were cancelled
	Search      bool `json:"search,omitempty"`   // it halts after a number of successes
	Found       bool `json:"found,omitempty"`    // it has had these successes, and so is a success whatever the counts are

	// The values in force of what a tasks.Change can replace. A run that has ended has none.
	Held     bool `json:"held,omitempty"`
	Priority int  `json:"priority,omitempty"`
	AtOnce   int  `json:"at_once,omitempty"` // 0: no limit
	// Limits has the limits that the run shares with other jobs. The pointer keeps the summary comparable.
	Limits *[]tasks.Limit `json:"limits,omitempty"`

	// HeldSeconds is the time since StartedAt that an open run has spent in holds that have ended; -1: a restart has lost it.
	HeldSeconds float64 `json:"held_seconds,omitempty"`

	RetryOf tasks.ID `json:"retry_of,omitzero"` // the first run of the job, if this run is a retry
	// Retries has the ids of the retries of a job, the oldest first. Only answers to job=1 have them. Pointers keep
	// the summary comparable.
	Retries *[]tasks.ID `json:"retries,omitempty"`
	// Rounds names the same retries as "scagent retry" does: one for a single worker by the id of its task. Only lists
	// with job=1 have them.
	Rounds *[]tasks.ID `json:"rounds,omitempty"`
	// BlockedBy has the jobs that this job waited for, if it was cancelled because one of them did not succeed. Only lists
	// with job=1 have them.
	BlockedBy *[]tasks.ID `json:"blocked_by,omitempty"`
	// ScheduledBy is the schedule that has started this run. Only lists with job=1 and an owner have it.
	ScheduledBy tasks.ID `json:"scheduled_by,omitzero"`

	// Count is the current number of tasks; the other fields count them by state.
	Count     int `json:"count"`
	Queued    int `json:"queued"`
	Running   int `json:"running"`
	Done      int `json:"done"`
	Failed    int `json:"failed"`
	Cancelled int `json:"cancelled"`
	Lost      int `json:"lost"`
	// Unsent counts the tasks of a stored list that the client has not sent. Count omits them, and a retry runs them.
	Unsent int `json:"unsent,omitempty"`

	Waits      string      `json:"waits,omitempty"`     // why a task of the run waits, as in TaskStatus
	Wait       *tasks.Wait `json:"wait,omitempty"`      // Waits as a code with fields
	Preparing  int         `json:"preparing,omitempty"` // how many running tasks wait for their inputs, setup or image; Waits has the steps
	QueuedAt   *Time       `json:"queued_at"`
	StartedAt  *Time       `json:"started_at"`
	FinishedAt *Time       `json:"finished_at"` // nil: the run has not ended

	Task *TaskStatus `json:"task,omitempty"` // of a run with one task, as in lists
}

// RateStart returns the time from which the rate of the run's tasks is measured: its start, postponed by its holds.
// It reports false if the run has not started, is held, or has paused for an unknown time, as it does before a retry.
func (r *RunSummary) RateStart() (time.Time, bool) {
	hasUnknownPause := r.HeldSeconds < 0 || r.Retries != nil || r.waitsForRate()
	if r.StartedAt == nil || r.Held || hasUnknownPause {
		return time.Time{}, false
	}
	return r.StartedAt.Add(time.Duration(r.HeldSeconds * float64(time.Second))), true
}

// waitsForRate reports whether a rate limit holds the run back. Its tasks then start in bursts.
func (r *RunSummary) waitsForRate() bool {
	return r.Wait.Is(tasks.WaitLimit) && r.Wait.Limit != nil && r.Wait.Limit.Limit.Per > 0
}

// RunOverview is the answer to GET /v1/runs/{id}. Tasks have the same fields as in lists. If the run
// has more than 1000 tasks, Tasks has only the first ones that run, or that have ended and are not
// done. For the id of a task, the overview has only that task.
type RunOverview struct {
	RunSummary
	Tasks []TaskStatus `json:"tasks"`

	// Retried says, in an answer without job=1, that the job has retries which the answer leaves out.
	Retried bool `json:"retried,omitempty"`

	// NeedsRelease is the oldest release that can read the stored job. It is 0 for release 3 and earlier.
	NeedsRelease uint8 `json:"needs_release,omitempty"`

	// Removed says when the job has last lost files, values or output.
	Removed *tasks.Removal `json:"removed,omitempty"`

	Schedule *Schedule `json:"schedule,omitempty"` // nil: it is no schedule
	// Missing lists the workers that were absent when a job that had waited started. A schedule has those of its last run.
	Missing []MissingWorker `json:"missing,omitempty"`
	// LeftOut is as in Submitted, for the same time as Missing.
	LeftOut string `json:"left_out,omitempty"`
	// LeftOutWorkers is LeftOut as fields. Older agents give only the text.
	LeftOutWorkers []tasks.LeftOutWorker `json:"left_out_workers,omitempty"`
}

// FoundID answers GET /v1/ids/{ending}.
type FoundID struct {
	ID tasks.ID `json:"id"`
}

// LimitChange is the body of POST /v1/limits/change.
type LimitChange struct {
	Limit tasks.Limit `json:"limit"`
}

// ChangedJobs answers a LimitChange with the number of jobs and schedules that have the limit.
type ChangedJobs struct {
	Changed int `json:"changed"`
}

// CancelRequest is the optional body of POST /v1/tasks/{id}/cancel.
type CancelRequest struct {
	Reason string `json:"reason,omitempty"` // cancel (the default), interrupt or kill
	// Queued stops only the tasks of a run that have not started. It excludes Reason.
	Queued bool `json:"queued,omitempty"`
	// UnlessDetached spares a job that a change has detached. The client that has submitted the job sets it.
	UnlessDetached bool `json:"unless_detached,omitempty"`
}

// Stopped answers a cancel with the number of stopped tasks.
type Stopped struct {
	Stopped int `json:"stopped"`
	// SilentWorkers names the workers that do not answer, and may run their tasks until they do. It is a pointer so that
	// the type stays comparable.
	SilentWorkers *[]string `json:"silent_workers,omitempty"`
	// Detached says that CancelRequest.UnlessDetached has spared the job.
	Detached bool `json:"detached,omitempty"`
}
