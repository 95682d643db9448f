package agentcmd

import (
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestTaskEnvOfFileKeepsCommas(t *testing.T) {
	file := cmdtest.WriteFile(t, "site.json", `{"task-env": ["no_proxy=a,b", "MIRROR"]}`)
	o, err := ParseAgent([]string{"-config", file}, cmdtest.Getenv(""))
	if err != nil {
		t.Fatal(err)
	}

	if want := []string{"no_proxy=a,b", "MIRROR"}; !slices.Equal(o.TaskEnv, want) {
		t.Errorf("TaskEnv = %q, want %q", o.TaskEnv, want)
	}
}

func TestInvalidTaskEnvIsRejectedWithoutItsValue(t *testing.T) {
	for _, entry := range []string{"=hunter2", "A B=hunter2", "HOME=hunter2", "SCAGENT_NODE=hunter2", "A=hunter2\x00"} {
		o, err := ParseAgent([]string{"-task-env", entry}, cmdtest.Getenv(""))
		if err == nil {
			err = o.CheckHost()
		}

		if err == nil || !strings.HasPrefix(err.Error(), "-task-env") || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("-task-env %q: %v, want an error with the option and without the value", entry, err)
		}
	}
}
