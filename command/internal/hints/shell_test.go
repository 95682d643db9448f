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

func TestHostOrFlagInThePlaceOfSSHGetsAdvice(t *testing.T) {
	for _, c := range []struct {
		command string
		reason  tasks.Code
		want    string
	}{
		{"some-host go version", tasks.NotFound, "use: -on some-host"}, // go test puts go in PATH
		{"go -on n2", tasks.Exit, "put it before the command"},
		{"go version", tasks.Exit, ""},
	} {
		job := &jobflags.Job{}
		job.Operands = strings.Fields(c.command)
		cause := &tasks.Cause{Program: job.Operands[0]}

		got := ForCommandLine(job, &api.TaskStatus{Kind: tasks.Command, Reason: c.reason, Cause: cause})
		if !strings.HasSuffix(got, c.want) || c.want == "" && got != "" {
			t.Errorf("the advice for %q is %q, want %q", c.command, got, c.want)
		}
	}
}

func TestHostAfterListOfHostsIsAddedToThatList(t *testing.T) {
	for want, target := range map[string]tasks.Target{
		"use: -except a,some-host": {All: true, Except: []string{"a"}},
		"use: -on a,some-host":     tasks.On("a"),
	} {
		job := &jobflags.Job{}
		job.Operands = []string{"some-host", "go", "version"}
		job.Target = target

		got := ForCommandLine(job, &api.TaskStatus{Kind: tasks.Command, Reason: tasks.NotFound, Cause: &tasks.Cause{Program: "some-host"}})
		if !strings.HasSuffix(got, want) {
			t.Errorf("the advice is %q, want %q", got, want)
		}
	}
}
