package schema

import "github.com/scagent/scagent/tasks"

// RemakeRequest is the body of POST /v1/tasks/{id}/remake.
type RemakeRequest struct {
	Blobs []string `json:"blobs"`           // the hashes of the needed files, from TaskStatus.Temp
	Round int      `json:"round,omitempty"` // from the previous answer
}

// Remaking answers POST /v1/tasks/{id}/remake.
type Remaking struct {
	// Job is the job or task whose newest results name the files. Files that were made again may have other hashes.
	Job tasks.ID `json:"job"`
	// Wait says why the client must ask again later. It is nil if the files are available.
	Wait *tasks.Wait `json:"wait,omitempty"`
	// Waits is Wait as a sentence.
	Waits string `json:"waits,omitempty"`
	// Round is the number of the awaited round. A request with it gets an error if that round has failed.
	Round int `json:"round,omitempty"`
}

// TempTreeRequest is the body of POST /v1/tasks/{id}/temp.
type TempTreeRequest struct {
	Blobs []string `json:"blobs"` // hashes from the TaskStatus.Temp of one result
}

// SelectionRequest is the body of POST /v1/tasks/{id}/selection.
type SelectionRequest struct {
	Blob     string   `json:"blob"`             // of an output of the type tree
	Patterns []string `json:"patterns"`         // as for scagent fetch
	Offset   int64    `json:"offset,omitempty"` // in the answer
}
