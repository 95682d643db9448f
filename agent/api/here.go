package api

import (
	"time"

	"github.com/scagent/scagent/tasks"
)

// HostTask is an element of GET /v1/here: a task that is running on the agent's host, whoever
// submitted it. It omits the ID, because anyone who knows an ID can read or cancel the job.
type HostTask struct {
	Owner     string     `json:"owner,omitempty"` // USER@HOST, as claimed by the submitting node
	From      string     `json:"from"`            // name of the node that has sent the task
	Name      string     `json:"name,omitempty"`  // the job's name
	Command   string     `json:"command"`
	Kind      tasks.Kind `json:"kind"`
	Slots     int        `json:"slots"`
	StartedAt time.Time  `json:"started_at"`
	Stopping  bool       `json:"stopping,omitempty"`
	Waiting   string     `json:"waiting,omitempty"` // why its program can't continue

	// The resource usage of the task's processes. It is absent for functions, before the program
	// starts, and on systems other than Linux.
	CPUPercent  *float64 `json:"cpu_percent,omitempty"`  // current usage; 100 is one CPU
	CPUSeconds  *float64 `json:"cpu_seconds,omitempty"`  // since the start
	MemoryBytes *int64   `json:"memory_bytes,omitempty"` // total resident memory

	// GPUs lists the cards that the task has reserved, separated by commas, such as "0,1".
	GPUs string `json:"gpus,omitempty"`
}

// AvailableRequest is the body of PUT /v1/available.
type AvailableRequest struct {
	Available *bool `json:"available"`

	// Now stops the running tasks, giving each its grace period. They run again elsewhere, and the
	// stopped attempt doesn't count. The worker then also rejects tasks with Target.Force.
	Now bool `json:"now,omitempty"`
	// Spare exempts one task from Now. A task that sends this request uses it to avoid stopping
	// itself.
	Spare tasks.ID `json:"spare,omitzero"`
	// ForSeconds makes the worker available again after this time. With 0, it stays unavailable
	// until told otherwise.
	ForSeconds float64 `json:"for_seconds,omitempty"`
}

// Availability answers PUT /v1/available.
type Availability struct {
	Available bool      `json:"available"`
	Until     time.Time `json:"until,omitzero"` // when the worker becomes available again; absent if there is no time limit

	// Stopping is the number of tasks that this request is stopping. AtMostOnce is how many of them
	// will fail, because they must not start twice.
	Stopping   int `json:"stopping,omitempty"`
	AtMostOnce int `json:"at_most_once,omitempty"`
}

// MaxUnavailable is the upper limit for AvailableRequest.ForSeconds.
const MaxUnavailable = 366 * 24 * time.Hour

// Check returns an error if the request is incomplete or contradicts itself.
func (r AvailableRequest) Check() error {
	inRange := r.ForSeconds >= 0 && r.ForSeconds <= MaxUnavailable.Seconds() // also false for NaN

	switch {
	case r.Available == nil:
		return BadRequest("available is missing: expected true or false")
	case !inRange:
		return BadRequest("invalid for_seconds %v: expected 0 to %.0f", r.ForSeconds, MaxUnavailable.Seconds())
	case *r.Available && (r.Now || r.ForSeconds > 0):
		return BadRequest("now and for_seconds require available to be false")
	case !r.Now && !r.Spare.IsZero():
		return BadRequest("spare requires now, because no task is stopped without it")
	}
	return nil
}
