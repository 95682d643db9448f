package api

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

// RunSummary summarizes a run, which is a single submission. It is an element of GET /v1/runs.
type RunSummary struct {
	Run     tasks.ID `json:"run"`
	Name    string   `json:"name,omitempty"`
	Key     string   `json:"key,omitempty"`
	Command string   `json:"command"` // as in TaskStatus; for a map job, as typed, with its replacement strings
	Several bool     `json:"several"`
	Owner   string   `json:"owner,omitempty"` // as in TaskStatus
	Growing bool     `json:"growing"`         // more tasks may be added
	From    string   `json:"from,omitempty"`  // as in Submitted, while the run has not ended
	// Interrupted is set if the client went away before the run ended, or the run was stopped
	// before its last input. Some tasks are then missing or were cancelled.
	Interrupted bool `json:"interrupted,omitempty"`
	Stopping    bool `json:"stopping,omitempty"` // all unfinished tasks have been cancelled
	Search      bool `json:"search,omitempty"`   // the run stops after a given number of successes
	Found       bool `json:"found,omitempty"`    // it reached that number, so it succeeded whatever the counts are

	// The current values of the settings that a tasks.Change can modify. They are zero once the run
	// has ended. Held means that the run is paused, and starts no more tasks.
	Held     bool `json:"held,omitempty"`
	Priority int  `json:"priority,omitempty"`
	AtOnce   int  `json:"at_once,omitempty"` // 0: no limit
	// Limits lists the limits that the run shares with other jobs. It is a pointer to keep the
	// struct comparable.
	Limits *[]tasks.Limit `json:"limits,omitempty"`

	// HeldSeconds is how long an unfinished run has been paused since StartedAt, not counting a
	// current pause. It is -1 if a restart lost that information.
	HeldSeconds float64 `json:"held_seconds,omitempty"`

	RetryOf tasks.ID `json:"retry_of,omitzero"` // the first run of the job, if this run is a retry
	// Retries lists the IDs of the job's retries, oldest first. It is set with job=1, and in the
	// response to a change. This and the next fields are pointers to keep the struct comparable.
	Retries *[]tasks.ID `json:"retries,omitempty"`
	// Rounds lists the same retries by the IDs that "scagent retry" prints, so a retry for a single
	// worker appears under its task's ID. It is set in lists with job=1, but not in a RunOverview.
	Rounds *[]tasks.ID `json:"rounds,omitempty"`
	// BlockedBy lists the jobs that this job was waiting for, if it was cancelled because one of
	// them didn't succeed. It is set in lists with job=1, but not in a RunOverview.
	BlockedBy *[]tasks.ID `json:"blocked_by,omitempty"`
	// ScheduledBy is the schedule that started this run. It is set only in lists with job=1 and an
	// owner.
	ScheduledBy tasks.ID `json:"scheduled_by,omitzero"`

	// Count is the current number of tasks; the other fields count them by state.
	Count     int `json:"count"`
	Queued    int `json:"queued"`
	Running   int `json:"running"`
	Done      int `json:"done"`
	Failed    int `json:"failed"`
	Cancelled int `json:"cancelled"`
	Lost      int `json:"lost"`
	// Unsent counts the tasks that the client listed in a ListRequest but never submitted. They
	// aren't included in Count, and a retry runs them.
	Unsent int `json:"unsent,omitempty"`

	Waits      string      `json:"waits,omitempty"`     // why a task of the run waits, as in TaskStatus
	Wait       *tasks.Wait `json:"wait,omitempty"`      // the structured form of Waits
	Preparing  int         `json:"preparing,omitempty"` // running tasks that are waiting for inputs, a setup or an image; Waits gives details
	QueuedAt   *Time       `json:"queued_at"`
	StartedAt  *Time       `json:"started_at"`
	FinishedAt *Time       `json:"finished_at"` // nil: the run has not ended

	Task *TaskStatus `json:"task,omitempty"` // the run's task if it has only one, in the short form that lists use
}

// RateStart returns the time from which to measure the rate of the run's tasks: its start time,
// moved forward by the time it has been paused. It returns false if the run hasn't started, is
// paused now, or has paused for an unknown time, such as before a retry.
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

// RunOverview is the response to GET /v1/runs/{id}. Its tasks are in the short form that lists use.
// If the run has more than 1000 tasks, Tasks contains only the first of those that are running or
// have ended without success. If the ID is a task's, the overview contains only that task.
type RunOverview struct {
	RunSummary
	Tasks []TaskStatus `json:"tasks"`

	// Retried is set if the job has retries that this response leaves out, because the request
	// didn't include job=1.
	Retried bool `json:"retried,omitempty"`

	// Removed says when the agent last removed any of the job's files, values or output.
	Removed *tasks.Removal `json:"removed,omitempty"`

	Schedule *Schedule `json:"schedule,omitempty"` // nil unless the job is a schedule
	// Missing lists the workers that were absent when the job started, if it had to wait before
	// starting. For a schedule, it refers to the last run.
	Missing []MissingWorker `json:"missing,omitempty"`
	// LeftOut names the workers that got no task, and why, as in Submitted. It refers to the same
	// moment as Missing.
	LeftOut string `json:"left_out,omitempty"`
	// LeftOutWorkers is the structured form of LeftOut.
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
	// Queued cancels only the tasks that haven't started. It can't be combined with Reason.
	Queued bool `json:"queued,omitempty"`
	// UnlessDetached leaves the job running if a tasks.Change has detached it since it was
	// submitted. The client that submitted the job sets it.
	UnlessDetached bool `json:"unless_detached,omitempty"`
}

// Stopped is the response to a cancel request. Its field Stopped is the number of tasks that were
// stopped.
type Stopped struct {
	Stopped int `json:"stopped"`
	// SilentWorkers lists the workers that aren't answering, and so may keep running their tasks
	// until they are reached. It is a pointer to keep the struct comparable.
	SilentWorkers *[]string `json:"silent_workers,omitempty"`
	// Detached is set if the job was left running because of CancelRequest.UnlessDetached.
	Detached bool `json:"detached,omitempty"`
}
