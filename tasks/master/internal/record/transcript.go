package record

import "github.com/scagent/scagent/tasks"

// Transcript names the blobs with the whole output of an ended task. Package output has their format.
type Transcript struct {
	Run      tasks.ID
	Segments []File
	IsCut    bool // later segments are missing
	HasGaps  bool // some output has never arrived
	Detached bool // no client has followed the task
}
