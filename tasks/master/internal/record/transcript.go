package record

import "github.com/scagent/scagent/tasks"

// Transcript lists the blobs that contain the complete output of an ended task. Package output
// defines their format.
type Transcript struct {
	Run      tasks.ID
	Segments []File
	IsCut    bool // later segments are missing
	HasGaps  bool // some output was never received
	Detached bool // no client has read the output yet
}
