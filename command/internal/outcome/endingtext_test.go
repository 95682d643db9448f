package outcome

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

func TestQuietExplainsOnlyAmbiguousStatuses(t *testing.T) {
	for _, c := range []struct {
		kind   tasks.Kind
		reason tasks.Code
		want   bool
	}{
		{tasks.Command, tasks.Failed, true}, // a result file is missing or was refused
		{tasks.Command, tasks.Lost, true},
		{tasks.Command, tasks.Exit, false},
		{tasks.Command, tasks.Timeout, false},
		{tasks.Function, tasks.Failed, false},
	} {
		task := &api.TaskStatus{Kind: c.kind, State: tasks.StateFailed, Reason: c.reason, ExitCode: 1}
		if got := needsMessage(task, true); got != c.want {
			t.Errorf("with -q, a %v task that ended with %v gets a message: %t, want %t", c.kind, c.reason, got, c.want)
		}
	}
}

func TestEndingNamesWorkersOnceAndOmitsLongPath(t *testing.T) {
	const missing = "x: no such program in the PATH of the task"

	for _, c := range []struct {
		reason tasks.Code
		text   string
		cause  tasks.Cause
		want   string
	}{
		{
			reason: tasks.SetupFailed,
			text:   "setup failed with exit 1: oops (on n1, n2" + phrase.NoWorkerLeftText,
			cause:  tasks.Cause{PrepareError: "setup failed with exit 1: oops", FailedOn: "n1, n2"},
			want:   "setup failed on n1, n2 with exit 1: oops",
		},
		{
			reason: tasks.SetupFailed,
			text:   "setup failed; hint: h (on n1; with another error on n2" + phrase.NoWorkerLeftText,
			cause:  tasks.Cause{PrepareError: "setup failed; hint: h", FailedOn: "n1", FailedOtherwiseOn: "n2"},
			want:   "setup failed on n1; note: it failed with another error on n2; hint: h",
		},
		{
			reason: tasks.BadInput,
			text:   "can't clone (on n1, n2" + phrase.NoWorkerLeftText,
			cause:  tasks.Cause{PrepareError: "can't clone", FailedOn: "n1, n2"},
			want:   "can't clone (on n1, n2)",
		},
		{reason: tasks.NotFound, text: missing + `, "/bin"`, want: "n1: exit 127: " + missing + `, "/bin"`},
		{reason: tasks.NotFound, text: missing + `, "` + strings.Repeat("/bin:", 20) + `"`, want: "n1: exit 127: " + missing},
	} {
		task := &api.TaskStatus{State: tasks.StateFailed, Reason: c.reason, Error: c.text, Cause: &c.cause}
		if got := endingText("n1", FailureText(task), task); got != c.want {
			t.Errorf("the message for %q is %q, want %q", c.text, got, c.want)
		}
	}
}
