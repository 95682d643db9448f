package api

import "github.com/scagent/scagent/tasks"

// FetchedParameter is a query parameter of DELETE /v1/tasks/{id}/outputs. It keeps the files if the
// job that produced them, or a job that uses them, hasn't succeeded. If the ID is a task's, it
// keeps them if another job is recorded as using the files of the task's job.
const FetchedParameter = "fetched"

// KeptFiles is the response to DELETE /v1/tasks/{id}/outputs. It says whether the files were kept.
type KeptFiles struct {
	For tasks.ID `json:"kept_for,omitzero"` // the job that may still need the files; zero if they were removed
}
