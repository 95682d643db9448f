package process

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/sandbox"
)

// MountFailure returns the error of an attempt whose directory this worker cannot mount. As after a failed
// setup, the worker gets no more tasks of the run, unless it is only short of files or memory.
func MountFailure(err *sandbox.HostDirError) *Error {
	failure := &Error{Code: tasks.Busy, Fault: tasks.FaultStart, Err: err, Text: err.Error()}
	if !Exhausted(err) {
		failure.Code = tasks.SetupFailed
		failure.Cause = &tasks.Cause{Code: tasks.CauseNoMount}
	}
	return failure
}
