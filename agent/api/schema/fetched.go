package schema

import "github.com/scagent/scagent/tasks"

// FetchedParameter makes DELETE /v1/tasks/{id}/outputs keep the files that an unsuccessful job has made or takes.
const FetchedParameter = "fetched"

// KeptFiles is the answer to DELETE /v1/tasks/{id}/outputs.
type KeptFiles struct {
	For tasks.ID `json:"kept_for,omitzero"` // the job that has not succeeded; zero: the files were removed
}
