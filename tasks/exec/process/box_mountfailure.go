package process

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/sandbox"
)

// MountFailure returns the Error for an attempt that needs a host directory which this worker
// cannot mount. It counts as a failed setup, so the worker gets no more tasks of the job. If the
// worker is only short of files or memory, the code is tasks.Busy instead.
func MountFailure(err *sandbox.HostDirError) *Error {
	failure := &Error{Code: tasks.Busy, Fault: tasks.FaultStart, Err: err, Text: err.Error()}
	if !Exhausted(err) {
		failure.Code = tasks.SetupFailed
		failure.Cause = &tasks.Cause{Code: tasks.CauseNoMount}
	}
	return failure
}
