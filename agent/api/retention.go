package api

import (
	"github.com/scagent/scagent/tasks"
)

// ForgetRequest is the body of POST /v1/tasks/{id}/forget.
type ForgetRequest struct {
	// Force removes the job even if it belongs to someone else, or has results that weren't
	// downloaded.
	Force bool `json:"force,omitempty"`

	// FreeKey frees the job's key. Otherwise a job that has succeeded keeps its key for as long as it
	// would have been stored. It also works for a job that was forgotten earlier.
	FreeKey bool `json:"free_key,omitempty"`

	// OwnerHosts and OwnerNode identify the caller's host, like OwnerHostsParameter and
	// OwnerNodeParameter.
	OwnerHosts []string `json:"owner_hosts,omitempty"`
	OwnerNode  string   `json:"owner_node,omitempty"`
}

// Forgotten is the answer to a ForgetRequest.
type Forgotten struct {
	Run tasks.ID `json:"run"`
}

// NamedJob is an element of GET /v1/names.
type NamedJob struct {
	ID        tasks.ID       `json:"id"` // the ID of its only task, or else of its first run
	Open      bool           `json:"open,omitempty"`
	Directory string         `json:"directory,omitempty"` // where it was submitted
	Removed   *tasks.Removal `json:"removed,omitempty"`   // nil: the job still exists
}

// Storage is an element of GET /v1/storage. It describes the disk space that an agent, or the
// keepers, have for jobs.
type Storage struct {
	Host           string `json:"host"`
	Full           bool   `json:"full,omitempty"`
	LimitBytes     int64  `json:"limit_bytes"`
	UnfetchedBytes int64  `json:"unfetched_bytes"`

	// Largest lists the jobs with the most data waiting to be downloaded. It is empty unless
	// UnfetchedBytes exceeds LimitBytes.
	Largest []UnfetchedJob `json:"largest,omitempty"`
}

// UnfetchedJob is a job whose files haven't been downloaded yet. For a schedule, it covers all such
// runs.
type UnfetchedJob struct {
	ID    tasks.ID `json:"id"`
	Name  string   `json:"name,omitempty"`
	Bytes int64    `json:"bytes"`
}
