package tasks

import "fmt"

// CauseTempChanged means that a lost temporary file was recreated with different contents, after
// the job had already used the earlier version.
const CauseTempChanged CauseCode = "temp_changed"

// CollectedOutputs is for scagent's own use. It returns the patterns of all files that the worker
// collects from the work directory: AllOutputs, followed by OutputsTemp.
func (t *Task) CollectedOutputs() []string {
	return append(t.AllOutputs(), t.OutputsTemp...)
}

// CheckTemp is part of Submission.Validate. It returns an error that wraps ErrBadOptions if t has
// OutputsTemp but o allows only one attempt, so that lost files couldn't be recreated.
func (t *Task) CheckTemp(o *Options) error {
	if len(t.OutputsTemp) == 0 || !o.AtMostOnce() {
		return nil
	}
	return fmt.Errorf("%w: -out-temp can't be used with -attempts 1, because it reruns a task whose files are lost; hint: use -out, or allow more attempts", ErrBadOptions)
}

// TempError is for scagent's own use. It reports that a temporary file (see Task.OutputsTemp)
// couldn't be downloaded from the worker that keeps it.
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
func (e *TempError) Cause() *Cause {
	if e.Lost {
		return &Cause{Code: CauseTempLost, Blob: e.Blob}
	}
	return &Cause{Code: CauseTempUnreachable, Blob: e.Blob}
}
