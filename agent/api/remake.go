package api

import "github.com/scagent/scagent/tasks"

// RemakeRequest is the body of POST /v1/tasks/{id}/remake, which reruns tasks whose temporary files
// were lost.
type RemakeRequest struct {
	Blobs []string `json:"blobs"`           // the hashes of the needed files, from TaskStatus.Temp
	Round int      `json:"round,omitempty"` // Remaking.Round from the previous response
}

// Remaking answers POST /v1/tasks/{id}/remake.
type Remaking struct {
	// Job is the job or task whose newest results list the files. Recreated files may have
	// different hashes.
	Job tasks.ID `json:"job"`
	// Wait says why the client must ask again later. It is nil if the files are available.
	Wait *tasks.Wait `json:"wait,omitempty"`
	// Waits is Wait as a sentence.
	Waits string `json:"waits,omitempty"`
	// Round is the number of the retry that the client is waiting for. If the next request includes
	// it and that retry has failed, the response is an error.
	Round int `json:"round,omitempty"`
}

// TempTreeRequest is the body of POST /v1/tasks/{id}/temp, which downloads many small temporary
// files at once.
type TempTreeRequest struct {
	Blobs []string `json:"blobs"` // hashes from the TaskStatus.Temp of one result
}

// SelectionRequest is the body of POST /v1/tasks/{id}/selection, which downloads only some of the
// files in a packed output.
type SelectionRequest struct {
	Blob     string   `json:"blob"`             // the hash of an output of type tree
	Patterns []string `json:"patterns"`         // as for scagent fetch
	Offset   int64    `json:"offset,omitempty"` // bytes to skip at the start of the response
}
