package tasks

import "fmt"

// CauseTempChanged means that a lost temporary file was recreated with different contents, after
// the job had already used the earlier version.
const CauseTempChanged CauseCode = "temp_changed"

// CheckTemp is part of Submission.Validate. It returns an error that wraps ErrBadOptions if t has
// OutputsTemp but o allows only one attempt, so that lost files couldn't be recreated.
func (t *Task) CheckTemp(o *Options) error {
	if len(t.OutputsTemp) == 0 || !o.AtMostOnce() {
		return nil
	}
	return fmt.Errorf("%w: -out-temp can't be used with -attempts 1, because it reruns a task whose files are lost; hint: use -out, or allow more attempts", ErrBadOptions)
}
