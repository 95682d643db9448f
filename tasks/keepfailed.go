package tasks

import "fmt"

// NotKept says why a worker didn't keep a failed task's directory, despite Options.KeepFailed.
// Later versions may add values.
type NotKept string

// The values of Cause.NotKept.
const (
	NotKeptForbidden  NotKept = "forbidden"   // the worker's policy forbids exec
	NotKeptDiskFull   NotKept = "disk_full"   // the task failed on a full disk
	NotKeptTooLarge   NotKept = "too_large"   // the directory is larger than the worker's cache limit
	NotKeptTooMany    NotKept = "too_many"    // the worker already keeps enough directories of this job
	NotKeptPathNeeded NotKept = "path_needed" // another task of the project needs the directory's path
)

// CheckKeepFailed is part of Submission.Validate. It returns an error that wraps ErrBadOptions if
// o.KeepFailed is set for a kind of task that has no work directory.
func (t *Task) CheckKeepFailed(o *Options) error {
	if o.KeepFailed == 0 || t.Kind.RunsPrograms() {
		return nil
	}
	return fmt.Errorf("%w: a %s task has no directory to keep; hint: remove -keep-failed", ErrBadOptions, t.Kind)
}
