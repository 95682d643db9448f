package execution

import "github.com/scagent/scagent/tasks"

// Blame returns the Fault for a failure with code c. begun says whether any of the task had run. For a
// program that was killed by a signal or timed out, it returns FaultUnknown, because the machine may
// have been out of memory or slow.
func Blame(c tasks.Code, begun bool) tasks.Fault {
	switch c {
	case tasks.Exit, tasks.Failed, tasks.Panic, tasks.BadInput:
		return tasks.FaultTask
	case tasks.NotFound, tasks.NotExecutable, tasks.Refused, tasks.NoFunction, tasks.Internal, tasks.Busy, tasks.SetupFailed:
		if begun {
			return tasks.FaultWorker
		}
		return tasks.FaultStart
	}
	return tasks.FaultUnknown
}

// TempError reports that a temporary file (see Task.OutputsTemp) couldn't be downloaded from the
// worker that keeps it.
type TempError struct {
	Blob   string
	Holder string // the ID of that worker
	Lost   bool   // the worker answered, but has no intact copy
	Err    error  // the error from the transfer
}

// Error says whether the file is lost or its worker isn't answering.
func (e *TempError) Error() string {
	if e.Lost {
		return "the worker that created it with -out-temp no longer has it"
	}
	return "the worker that created it with -out-temp isn't answering"
}

// Unwrap returns e.Err.
func (e *TempError) Unwrap() error { return e.Err }

// Cause returns the Cause to report for an attempt that failed with e.
func (e *TempError) Cause() *tasks.Cause {
	if e.Lost {
		return &tasks.Cause{Code: tasks.CauseTempLost, Blob: e.Blob}
	}
	return &tasks.Cause{Code: tasks.CauseTempUnreachable, Blob: e.Blob}
}
