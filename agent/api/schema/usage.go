package schema

import "github.com/scagent/scagent/tasks"

// TaskUsage is a line of GET /v1/runs/{id}/usage: what the processes of a running task use.
type TaskUsage struct {
	ID tasks.ID `json:"id"`
	// Unmeasured says why the figures are unknown. They are 0 then.
	Unmeasured Unmeasured `json:"unmeasured,omitempty"`

	CPUPercent  float64 `json:"cpu_percent"`  // at the moment; 100 is one processor
	CPUSeconds  float64 `json:"cpu_seconds"`  // so far
	MemoryBytes int64   `json:"memory_bytes"` // the sum of their resident memory

	// NoMemoryLimit says why the memory that the task needs is only reserved, and no limit.
	NoMemoryLimit string `json:"no_memory_limit,omitempty"`
}

// Unmeasured is a reason why a worker gives no figures. The words never change, and later versions may add others.
type Unmeasured string

// The reasons why a worker gives no figures.
const (
	UnmeasuredNoAnswer  Unmeasured = "no_answer"
	UnmeasuredOldWorker Unmeasured = "old_worker"
	UnmeasuredPlatform  Unmeasured = "platform" // it does not run Linux
)
