package tasks

import "fmt"

// NotKept is a reason why Options.KeepFailed had no effect. Later versions may add others.
type NotKept string

// The reasons.
const (
	NotKeptForbidden NotKept = "forbidden" // the worker's policy forbids exec
	NotKeptDiskFull  NotKept = "disk_full" // the task has failed on a full disk
	NotKeptTooLarge  NotKept = "too_large" // the directory exceeds the budget of the worker's caches
	NotKeptTooMany   NotKept = "too_many"  // the worker keeps enough other directories of the run
)

// CheckKeepFailed returns an error if the options keep a directory that t does not have.
func (t *Task) CheckKeepFailed(o *Options) error {
	if o.KeepFailed == 0 || t.Kind.RunsPrograms() {
		return nil
	}
	return fmt.Errorf("%w: a %s task has no directory to keep; hint: remove -keep-failed", ErrBadOptions, t.Kind)
}
