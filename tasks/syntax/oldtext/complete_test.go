package oldtext

import (
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

func TestCompleteCause(t *testing.T) {
	const exposed = `no mounts; "a\tb" contains the path /p, which this worker cannot protect: so on`

	for name, c := range map[string]struct {
		text        string
		cause, want tasks.Cause
	}{
		"nothing to add": {text: "exit status 1"},
		"earlier results": {
			text:  phrase.EarlierResultsMissingText,
			cause: tasks.Cause{Builds: "jq=a"},
			want:  tasks.Cause{Builds: "jq=a", Omission: phrase.EarlierResultsMissingText},
		},
		"joined output": {
			cause: tasks.Cause{Omission: JoinedOutput},
			want:  tasks.Cause{Omission: JoinedOutput, JoinedOutput: true},
		},
		"no worker left": {
			text: "setup failed (on n1, n2; with another error on n3" + phrase.NoWorkerLeftText,
			want: tasks.Cause{PrepareError: "setup failed", FailedOn: "n1, n2", FailedOtherwiseOn: "n3"},
		},
		"fields win": {
			text:  "setup failed (on n1" + phrase.NoWorkerLeftText,
			cause: tasks.Cause{FailedOn: "n2"},
			want:  tasks.Cause{FailedOn: "n2"},
		},
		"project path": {
			cause: tasks.Cause{NoProjectPath: exposed},
			want:  tasks.Cause{NoProjectPath: exposed, ProjectPathReason: "no mounts", ProjectPathFile: "a\tb", ProjectPathExposed: true},
		},
	} {
		shared := c.cause
		if got := CompleteCause(&shared, c.text); *got != c.want {
			t.Errorf("%s: CompleteCause = %+v, want %+v", name, got, c.want)
		}
		if shared != c.cause {
			t.Errorf("%s: CompleteCause has changed its argument to %+v", name, shared)
		}
	}
}
