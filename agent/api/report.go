package api

import "github.com/scagent/scagent/tasks"

// Report is the answer to GET /v1/runs/{id}/report. It describes the last attempts of the ended tasks of a job.
type Report struct {
	// Measured is the number of tasks on which MedianSeconds, Mean and Hosts are based. If Sampled
	// is set, they are only a sample of the job's tasks.
	Measured int  `json:"measured"`
	Sampled  bool `json:"sampled,omitempty"`
	Reused   int  `json:"reused,omitempty"` // sampled tasks that reused a result, and so weren't measured

	// OnlyLast is set if the job isn't stored, so that the report covers only its most recent
	// tasks.
	OnlyLast bool `json:"only_last,omitempty"`

	MedianSeconds float64      `json:"median_seconds"`
	Mean          TimeSpent    `json:"mean"`
	Hosts         []HostReport `json:"hosts,omitempty"` // the five slowest at most, slowest first

	// Slowest and Largest (by memory) are chosen from all tasks, not only from the sample.
	Slowest []TaskReport `json:"slowest,omitempty"`
	Largest *TaskReport  `json:"largest,omitempty"`

	NeedMemoryBytes int64 `json:"need_memory_bytes,omitempty"` // the memory that the Largest task reserved

	// Failures lists the most recent failed runs of a schedule, newest first.
	Failures []tasks.FailedRun `json:"failures,omitempty"`
}

// TimeSpent breaks down the time from a task's submission to its end.
type TimeSpent struct {
	WaitingSeconds  float64 `json:"waiting_seconds"` // all time that the other fields don't cover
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

// TaskReport describes one of a job's slowest or largest tasks.
type TaskReport struct {
	ID              tasks.ID `json:"id"`
	Input           string   `json:"input,omitempty"`
	Worker          string   `json:"worker"`
	Seconds         float64  `json:"seconds"`
	PeakMemoryBytes int64    `json:"peak_memory_bytes"`
	PeakIsSum       bool     `json:"peak_is_sum,omitempty"` // the peak covers all its processes, not only the largest
}
