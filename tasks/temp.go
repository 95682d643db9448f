package tasks

import "fmt"

// CauseTempChanged says that an input was made again with other bytes, after the job had used its earlier version.
const CauseTempChanged CauseCode = "temp_changed"

// CollectedOutputs returns the patterns of all files that outlast the work directory: AllOutputs, and then OutputsTemp.
func (t *Task) CollectedOutputs() []string {
	return append(t.AllOutputs(), t.OutputsTemp...)
}

// CheckTemp returns an error if the task has OutputsTemp, and the options forbid making them again.
func (t *Task) CheckTemp(o *Options) error {
	if len(t.OutputsTemp) == 0 || !o.AtMostOnce() {
		return nil
	}
	return fmt.Errorf("%w: -out-temp can't be used with -attempts 1, because it reruns a task whose files are lost; hint: use -out, or allow more attempts", ErrBadOptions)
}

// TempError says that the holder of a file of Task.OutputsTemp has not supplied it.
type TempError struct {
	Blob   string
	Holder string // its id
	Lost   bool   // it has answered, and has no intact copy
	Err    error  // of the transfer
}

// Error says what has happened to the file.
func (e *TempError) Error() string {
	if e.Lost {
		return "the worker that created it with -out-temp no longer has it"
	}
	return "the worker that created it with -out-temp isn't answering"
}

// Unwrap returns the error of the transfer.
func (e *TempError) Unwrap() error { return e.Err }

// Cause returns the cause for an attempt that has failed with e.
func (e *TempError) Cause() *Cause {
	if e.Lost {
		return &Cause{Code: CauseTempLost, Blob: e.Blob}
	}
	return &Cause{Code: CauseTempUnreachable, Blob: e.Blob}
}
