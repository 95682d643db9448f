package tasks

import (
	"encoding/json"
	"time"
)

// WaitCode says why a task is waiting. Existing values never change, but later versions may add
// more.
type WaitCode string

// The values of Wait.Code. Capitalized words in their comments, such as At and Job, are the fields
// of Wait that are set.
const (
	// The job may not start yet.
	WaitTime      WaitCode = "time"       // the job starts at the time At
	WaitSchedule  WaitCode = "schedule"   // the job is a Schedule, whose next run starts at the time At
	WaitJob       WaitCode = "job"        // another Job (JobName) hasn't ended, or checking it failed with Detail
	WaitJobAnswer WaitCode = "job_answer" // the agent that stores the other Job hasn't answered yet
	WaitHeld      WaitCode = "held"       // the Job or Schedule is paused; Detail says why, unless a user paused it
	WaitSelection WaitCode = "selection"  // the job's workers are being selected

	// The agent that stores the job is holding the task back.
	WaitTurn       WaitCode = "turn"        // other tasks of the job come first
	WaitRetryDelay WaitCode = "retry_delay" // the last attempt failed; At is the time of the next, if known
	WaitLimit      WaitCode = "limit"       // a shared Limit of the job has been reached
	WaitDisk       WaitCode = "disk"        // the files of the job's other tasks don't fit on the disk
	WaitAgent      WaitCode = "agent"       // the agent isn't assigning tasks; Detail says why
	WaitSetAside   WaitCode = "set_aside"   // this version of scagent can't read the stored job

	// A temporary file that the task needs from another Job is missing.
	WaitHolder WaitCode = "holder" // the Worker that keeps the file doesn't answer
	WaitRemake WaitCode = "remake" // the file is lost, and the Job is recreating it; Detail may give an error

	// No worker can take the task at the moment.
	WaitNoMatch  WaitCode = "no_match" // no worker matches; Detail says why
	WaitSpread   WaitCode = "spread"   // each matching worker already has another task of this job
	WaitAvoided  WaitCode = "avoided"  // all matching workers are Avoided, because the task failed there
	WaitSlots    WaitCode = "slots"    // the Matching workers, or the one Worker, have too few free Slots
	WaitResource WaitCode = "resource" // other tasks are using a Resource of the Worker
	WaitSpace    WaitCode = "space"    // the task's files don't fit on the disk of the Worker while other tasks run there; Job may be in its way
	WaitBacklog  WaitCode = "backlog"  // the Worker still has a Backlog of files from earlier tasks

	// The task is waiting for one particular Worker.
	WaitWorkerQueue       WaitCode = "worker_queue"     // the task is next in the worker's queue, and may have a Need and lack a Resource
	WaitWorkerUnreached   WaitCode = "worker_unreached" // the worker hasn't answered; Detail may name an attempt still there
	WaitWorkerAway        WaitCode = "worker_away"
	WaitWorkerDraining    WaitCode = "worker_draining"
	WaitWorkerUnavailable WaitCode = "worker_unavailable"

	// The task has started.
	WaitPreparation WaitCode = "preparation" // workers are preparing its inputs, setup or image; Detail lists the steps
	WaitAttempts    WaitCode = "attempts"    // a worker is silent, or several attempts are running; Detail lists them
	WaitFiles       WaitCode = "files"       // the task has run, but its files don't fit on the disk of Host

	// WaitOther is a reason that has no code of its own.
	WaitOther WaitCode = "other"
)

// Wait says why a task is waiting, as a code with details; see Result.Wait. The Code determines
// which other fields are set. Several results may share one Wait, so callers must not modify it.
type Wait struct {
	Code WaitCode `json:"code"`

	At       time.Time      `json:"at,omitzero"`
	Schedule *ScheduleState `json:"schedule,omitempty"`
	Job      ID             `json:"job,omitzero"`
	JobName  string         `json:"job_name,omitempty"` // the name or shortened command of Job
	Host     string         `json:"host,omitempty"`     // the name of the agent that stores the job

	Worker      string `json:"worker,omitempty"`       // the worker's name
	Bound       bool   `json:"bound,omitempty"`        // only Worker may run the task, which hasn't been assigned to it yet
	Matching    int    `json:"matching,omitempty"`     // how many workers could get the task
	Avoided     int    `json:"avoided,omitempty"`      // how many others match, but are avoided because the task or its program failed there
	SetupFailed bool   `json:"setup_failed,omitempty"` // workers are avoided because the task's setup failed there

	Slots    int          `json:"slots,omitempty"`     // how many slots the task needs, if more than one
	AllSlots bool         `json:"all_slots,omitempty"` // the task needs a whole worker
	Holders  []SlotHolder `json:"holders,omitempty"`   // who occupies the slots, most first; nil if the task's owner has them all, or if a Resource is short
	Need     string       `json:"need,omitempty"`      // the task's Options.Need
	Resource *ResourceUse `json:"resource,omitempty"`
	Limit    *LimitUse    `json:"limit,omitempty"`
	Backlog  int          `json:"backlog,omitempty"` // how many earlier tasks still have their files on Worker

	Detail string `json:"detail,omitempty"` // an explanation for people, whose wording may change
}

// Is reports whether w.Code equals code. It returns false if w is nil.
func (w *Wait) Is(code WaitCode) bool { return w != nil && w.Code == code }

// OnTime reports whether the job is merely waiting for its planned start time. w may be nil.
func (w *Wait) OnTime() bool { return w.Is(WaitTime) || w.Is(WaitSchedule) }

// MarshalJSON encodes w with At in UTC, and omits At if RFC 3339 cannot express it.
func (w Wait) MarshalJSON() ([]byte, error) {
	w.At = w.At.UTC()
	if year := w.At.Year(); year < 1 || year > 9999 {
		w.At = time.Time{}
	}

	type fields Wait // the same fields without this method, to avoid recursion
	return json.Marshal(fields(w))
}

// ScheduleState describes a schedule, a job that repeats, and its runs so far.
type ScheduleState struct {
	Every      string    `json:"every"`                 // the duration or cron expression, as in Start.Every
	LastRun    ID        `json:"last_run,omitzero"`     // the latest run, or zero if there was none
	LastResult RunResult `json:"last_result,omitempty"` // empty until LastRun has ended

	LeftOut    int  `json:"left_out,omitempty"`    // how many runs were skipped because the previous one was still going
	Missed     int  `json:"missed,omitempty"`      // how many runs were missed while the agent was off
	MissedMore bool `json:"missed_more,omitempty"` // more runs were missed than Missed counts

	Failed      int       `json:"failed,omitempty"` // how many of its runs have failed
	LastFailure time.Time `json:"last_failure,omitzero"`
}

// FailedRun describes a run of a schedule that ended without success.
type FailedRun struct {
	Run    ID        `json:"run"` // zero if the run couldn't be submitted
	At     time.Time `json:"at"`
	Reason string    `json:"reason"` // why its first unsuccessful task failed
	Host   string    `json:"host,omitempty"`
}

// RunResult says how a run of a schedule ended.
type RunResult string

// The values of ScheduleState.LastResult.
const (
	RunDone    RunResult = "done"
	RunFailed  RunResult = "failed"
	RunRemoved RunResult = "removed" // the run was removed before the schedule saw it end
)

// SlotHolder says how many slots the tasks of one owner occupy; see Wait.Holders.
type SlotHolder struct {
	Owner string `json:"owner"`
	Slots int    `json:"slots"`
}

// ResourceUse says how much of a worker's resource is in use; see Wait.Resource. The amounts are
// formatted as in Options.Need.
type ResourceUse struct {
	Name      string `json:"name"`
	Used      string `json:"used"`
	Total     string `json:"total"`
	Tasks     []ID   `json:"tasks,omitempty"`      // the first few tasks that use the resource
	MoreTasks bool   `json:"more_tasks,omitempty"` // more tasks use it than Tasks lists

	// Holders says whose tasks use the resource, most first. In a Wait, it is nil if they all belong
	// to the waiting task's owner and Tasks lists them.
	Holders []ResourceHolder `json:"holders,omitempty"`
}

// ResourceHolder says how much of a resource the tasks of one owner have reserved.
type ResourceHolder struct {
	Owner  string `json:"owner"`
	Amount string `json:"amount"`
}
