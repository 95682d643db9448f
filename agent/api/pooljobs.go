package api

import "github.com/scagent/scagent/tasks"

// PoolJobs is the answer to GET /v1/pool/jobs.
type PoolJobs struct {
	Jobs []PoolJob `json:"jobs"` // sorted by slots, highest first

	// Silent names the agents whose jobs are missing, because they didn't answer.
	Silent []string `json:"silent,omitempty"`
}

// PoolJob describes an unfinished job on any agent in the pool.
type PoolJob struct {
	// ID and Command are set only for the jobs of this agent and of the keepers, because anyone who
	// knows an ID can access the job.
	ID      tasks.ID `json:"id,omitzero"`
	Command string   `json:"command,omitempty"`

	Agent    string         `json:"agent"` // the name of the member that manages the job
	Owner    string         `json:"owner,omitempty"`
	From     string         `json:"from,omitempty"` // the id of the node that has handed the job to the keepers
	Name     string         `json:"name,omitempty"`
	Slots    int            `json:"slots"`
	Running  int            `json:"running"`
	Waiting  int            `json:"waiting"`
	Wait     tasks.WaitCode `json:"wait,omitempty"`
	QueuedAt Time           `json:"queued_at"`
}
