package workdir

import (
	"fmt"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/errno"
	"github.com/scagent/scagent/tasks/exec/process"
)

// internal returns an error whose cause is this machine, not the task. what names the failed step.
func internal(what string, err error) error {
	text := fmt.Sprintf("%s: %v", what, err)
	if errno.DiskFull(err) {
		text = what + ": the disk of the work directories is full"
	}
	return &process.Error{Code: tasks.Internal, Text: text, Err: err}
}
