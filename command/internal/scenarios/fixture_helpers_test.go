//go:build integration

package scenarios

import (
	"runtime"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/apitest"
)

// waitFor waits until other goroutines have made done true.
func waitFor(t *testing.T, done func() bool) {
	t.Helper()
	for !done() {
		if t.Context().Err() != nil {
			t.Fatal("the test ended before the condition was true")
		}
		runtime.Gosched()
	}
}

// isErrorWithHint reports whether said is one error followed by one hint, and contains want.
func isErrorWithHint(said, want string) bool {
	lines := strings.Split(strings.TrimSuffix(said, "\n"), "\n")
	return len(lines) == 2 && strings.HasPrefix(lines[0], "scagent: error: ") && strings.HasPrefix(lines[1], "scagent: hint: ") &&
		strings.Contains(said, want)
}

// waitRunning waits until the agent knows that the task runs. The worker reports the start only after the
// runner has begun.
func waitRunning(t *testing.T, b *apitest.Backend, id string) {
	t.Helper()
	task, err := tasks.ParseID(id)
	if err != nil {
		t.Fatal(err)
	}
	waitFor(t, func() bool {
		r, err := b.Task(task)
		if err != nil {
			t.Fatal(err)
		}
		return r.State == tasks.StateRunning
	})
}
