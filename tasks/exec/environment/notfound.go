package environment

import (
	"os"
	"path/filepath"

	"github.com/scagent/scagent/tasks"
)

// A setup that has succeeded without one of its programs makes each of its tasks doubtful.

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

// withNotFound sets tasks.Cause.NotFound of a success.
func withNotFound(out tasks.Outcome, names string) tasks.Outcome {
	if names != "" && out.Code == tasks.OK {
		cause := out.Cause.OrZero()
		cause.NotFound = names
		out.Cause = &cause
	}
	return out
}
