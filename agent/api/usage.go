package api

import "github.com/scagent/scagent/tasks"

// TaskUsage is an element of GET /v1/runs/{id}/usage. It gives the CPU and memory usage of a
// running task's processes.
type TaskUsage struct {
	ID tasks.ID `json:"id"`
	// Unmeasured says why the usage is unknown. The numbers are then 0.
	Unmeasured Unmeasured `json:"unmeasured,omitempty"`

	CPUPercent  float64 `json:"cpu_percent"`  // current usage; 100 is one CPU
	CPUSeconds  float64 `json:"cpu_seconds"`  // so far
	MemoryBytes int64   `json:"memory_bytes"` // total resident memory

	// NoMemoryLimit says why the memory that the task requested is only reserved, and not enforced
	// as a limit.
	NoMemoryLimit string `json:"no_memory_limit,omitempty"`
}

// Unmeasured is the reason why a worker reports no usage for a task. The values never change, but
// later versions may add more.
type Unmeasured string

// The reasons why a worker may report no usage for a task.
const (
	UnmeasuredNoAnswer Unmeasured = "no_answer"
	UnmeasuredPlatform Unmeasured = "platform" // the worker doesn't run Linux
)
