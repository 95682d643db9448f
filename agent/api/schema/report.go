package schema

import "github.com/scagent/scagent/tasks"

// Report is the answer to GET /v1/runs/{id}/report. It describes the last attempts of the ended tasks of a job.
type Report struct {
	// Measured is the number of tasks behind the median, the means and the hosts. With Sampled, the job has more.
	Measured int  `json:"measured"`
	Sampled  bool `json:"sampled,omitempty"`
	Reused   int  `json:"reused,omitempty"` // likewise of the sample; these are not measured

	// OnlyLast: the job is not stored, and all figures are those of its last tasks.
	OnlyLast bool `json:"only_last,omitempty"`

	MedianSeconds float64      `json:"median_seconds"`
	Mean          TimeSpent    `json:"mean"`
	Hosts         []HostReport `json:"hosts,omitempty"` // the slowest first

	// These are chosen among all tasks.
	Slowest []TaskReport `json:"slowest,omitempty"`
	Largest *TaskReport  `json:"largest,omitempty"`

	NeedMemoryBytes int64 `json:"need_memory_bytes,omitempty"` // of Largest

	// Failures has the last failed runs of a schedule, the newest first.
	Failures []tasks.FailedRun `json:"failures,omitempty"`
}

// TimeSpent divides the time from the submission of a task to its end.
type TimeSpent struct {
	WaitingSeconds  float64 `json:"waiting_seconds"` // all that is not below
	FetchingSeconds float64 `json:"fetching_seconds"`
	SetupSeconds    float64 `json:"setup_seconds"`
	RunningSeconds  float64 `json:"running_seconds"`
}

// HostReport describes the measured tasks of one worker.
type HostReport struct {
	Worker        string  `json:"worker"`
	Tasks         int     `json:"tasks"`
	MedianSeconds float64 `json:"median_seconds"`
}

// TaskReport is a task that stands out.
type TaskReport struct {
	ID              tasks.ID `json:"id"`
	Input           string   `json:"input,omitempty"`
	Worker          string   `json:"worker"`
	Seconds         float64  `json:"seconds"`
	PeakMemoryBytes int64    `json:"peak_memory_bytes"`
	PeakIsSum       bool     `json:"peak_is_sum,omitempty"` // otherwise it is that of the largest process
}
