package hints

import (
	"os"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/tasks"
)

func TestWordThatIsNoProgramIsExplained(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("simulate", nil, 0o755); err != nil {
		t.Fatal(err)
	}

	for word, want := range map[string]string{"A=1": "-env A=1", "cd": "-shell", "simulate": "./simulate", "absent": ""} {
		cause := &tasks.Cause{Code: tasks.CauseNoProgram, Program: word}
		got := ForCommandLine(&jobflags.Job{}, &api.TaskStatus{Kind: tasks.Command, Reason: tasks.NotFound, Cause: cause})
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("the hint for %s is %q, want %q", word, got, want)
		}
	}
}
