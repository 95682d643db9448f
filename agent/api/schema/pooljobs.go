package schema

import "github.com/scagent/scagent/tasks"

// PoolJobs is the answer to GET /v1/pool/jobs.
type PoolJobs struct {
	Jobs []PoolJob `json:"jobs"` // those with most slots first

	// The names of the agents whose jobs are missing.
	Silent []string `json:"silent,omitempty"`
	TooOld []string `json:"too_old,omitempty"`
}

// PoolJob is an open job of any agent.
type PoolJob struct {
	// Only jobs of this agent and of the keepers have these, because an id gives access to its job.
	ID      tasks.ID `json:"id,omitzero"`
	Command string   `json:"command,omitempty"`

	Agent    string         `json:"agent"` // the name of the member that has the job
	Owner    string         `json:"owner,omitempty"`
	From     string         `json:"from,omitempty"` // the id of the node that has handed the job to the keepers
	Name     string         `json:"name,omitempty"`
	Slots    int            `json:"slots"`
	Running  int            `json:"running"`
	Waiting  int            `json:"waiting"`
	Wait     tasks.WaitCode `json:"wait,omitempty"`
	QueuedAt Time           `json:"queued_at"`
}
