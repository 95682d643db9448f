package schema

import (
	"github.com/scagent/scagent/tasks"
)

// ForgetRequest is the body of POST /v1/tasks/{id}/forget.
type ForgetRequest struct {
	// Force also removes the job of another owner, and unread results.
	Force bool `json:"force,omitempty"`

	// These describe the caller's host, as the parameters of a list do.
	OwnerHosts []string `json:"owner_hosts,omitempty"`
	OwnerNode  string   `json:"owner_node,omitempty"`
}

// Forgotten is the answer to a ForgetRequest.
type Forgotten struct {
	Run tasks.ID `json:"run"`
}

// NamedJob is an element of GET /v1/names.
type NamedJob struct {
	ID        tasks.ID       `json:"id"` // of its only task, or else of its first run
	Open      bool           `json:"open,omitempty"`
	Directory string         `json:"directory,omitempty"` // where it was submitted
	Removed   *tasks.Removal `json:"removed,omitempty"`   // nil: the job still exists
}

// Storage is an element of GET /v1/storage: the room that an agent, or the keepers, have for jobs.
type Storage struct {
	Host           string `json:"host"`
	Full           bool   `json:"full,omitempty"`
	LimitBytes     int64  `json:"limit_bytes"`
	UnfetchedBytes int64  `json:"unfetched_bytes"`

	// Largest is empty unless the unfetched bytes exceed the limit.
	Largest []UnfetchedJob `json:"largest,omitempty"`
}

// UnfetchedJob is a job whose files wait for their reader, or a schedule with all such runs.
type UnfetchedJob struct {
	ID    tasks.ID `json:"id"`
	Name  string   `json:"name,omitempty"`
	Bytes int64    `json:"bytes"`
}
