package schema

import (
	"time"

	"github.com/scagent/scagent/tasks"
)

// HostTask is a line of GET /v1/here: a task that runs on the agent's host, for any user of the pool. It has no id,
// because an id is enough to read or cancel a job.
type HostTask struct {
	Owner     string     `json:"owner,omitempty"` // USER@HOST, as the submitting node states it; older nodes state none
	From      string     `json:"from"`            // name of the node that has sent the task
	Name      string     `json:"name,omitempty"`  // of the job
	Command   string     `json:"command"`
	Kind      tasks.Kind `json:"kind"`
	Slots     int        `json:"slots"`
	StartedAt time.Time  `json:"started_at"`
	Stopping  bool       `json:"stopping,omitempty"`
	Waiting   string     `json:"waiting,omitempty"` // why its program cannot go on

	// The figures of the task's processes. They are absent for functions, before the program starts, and on other
	// systems than Linux.
	CPUPercent  *float64 `json:"cpu_percent,omitempty"`  // at the moment; 100 is one processor
	CPUSeconds  *float64 `json:"cpu_seconds,omitempty"`  // since the start
	MemoryBytes *int64   `json:"memory_bytes,omitempty"` // the sum of their resident memory

	// GPUs lists the cards that the task has reserved, separated by commas, such as "0,1".
	GPUs string `json:"gpus,omitempty"`
}

// AvailableRequest is the body of PUT /v1/available. Older agents reject all fields but Available.
type AvailableRequest struct {
	Available *bool `json:"available"`

	// Now stops the running tasks, with their grace. They run elsewhere, and the attempt does not count. The worker
	// then also rejects tasks with Target.Force.
	Now bool `json:"now,omitempty"`
	// Spare is a task that Now does not stop: the one that sends the request.
	Spare tasks.ID `json:"spare,omitzero"`
	// ForSeconds is the time after which the worker is available again; 0: not by itself.
	ForSeconds float64 `json:"for_seconds,omitempty"`
}

// Availability answers PUT /v1/available.
type Availability struct {
	Available bool      `json:"available"`
	Until     time.Time `json:"until,omitzero"` // when the worker is available again; absent: not by itself

	// Stopping is the number of tasks that the request has asked to stop. AtMostOnce of these fail, because they must not
	// start twice.
	Stopping   int `json:"stopping,omitempty"`
	AtMostOnce int `json:"at_most_once,omitempty"`
}

// MaxUnavailable is the longest time after which a worker can become available by itself.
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
