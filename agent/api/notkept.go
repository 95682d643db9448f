package api

import (
	"cmp"

	"github.com/scagent/scagent/tasks"
)

var whyNotKept = map[tasks.NotKept]string{
	tasks.NotKeptForbidden:  "its policy forbids exec (use another worker, or -out-always)",
	tasks.NotKeptDiskFull:   "its disk is full (use another worker)",
	tasks.NotKeptTooLarge:   "it exceeds the worker's -cache-size (raise that, or use -out-always)",
	tasks.NotKeptTooMany:    "it already keeps too many directories for this job (retry this task alone)",
	tasks.NotKeptPathNeeded: "another task of the project needs its path (retry this task alone)",
}

// WhyNotKept explains why a worker didn't keep a task's work directory, and what to do. It returns
// an unknown code unchanged.
func WhyNotKept(code tasks.NotKept) string { return cmp.Or(whyNotKept[code], string(code)) }
