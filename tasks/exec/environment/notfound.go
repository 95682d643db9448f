package environment

import (
	"os"
	"path/filepath"

	"github.com/scagent/scagent/tasks"
)

// A setup can succeed even though one of its programs wasn't found. The entry records the names of
// such programs, because the results of every task that uses it are then in doubt.

func (l layout) notFoundFile() string { return filepath.Join(l.kept(), "not-found") }

func (l layout) writeNotFound(names string) error {
	if names == "" {
		return nil
	}
	return os.WriteFile(l.notFoundFile(), []byte(names), 0o600)
}

func (l layout) readNotFound() string {
	names, _ := os.ReadFile(l.notFoundFile()) // most entries have none
	return string(names)
}

// withNotFound records names in the outcome's Cause.NotFound if the task succeeded.
func withNotFound(out tasks.Outcome, names string) tasks.Outcome {
	if names != "" && out.Code == tasks.OK {
		cause := out.Cause.OrZero()
		cause.NotFound = names
		out.Cause = &cause
	}
	return out
}
