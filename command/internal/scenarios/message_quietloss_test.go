//go:build integration

package scenarios

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/apitest"
)

// lossScript loses a part of its result. The command says which.
func lossScript(_ context.Context, a *execution.Attempt) tasks.Outcome {
	if a.Task.Kind.ReturnsValue() {
		return tasks.Outcome{Value: []byte("{"), Encoding: tasks.JSON}
	}

	switch a.Task.Argv[0] {
	case "omits":
		return tasks.Outcome{Text: "link is left out"}
	case "strays":
		return tasks.Outcome{Outputs: []tasks.OutputFile{{Name: "stray", Mode: 0o644}}}
	}
	return tasks.Outcome{Text: "killed", Cause: &tasks.Cause{Code: tasks.CauseLeftProcesses}}
}

func TestQuietHidesNoLoss(t *testing.T) {
	t.Chdir(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		u := &retryUser{t: t, backend: apitest.NewDurable(t, lossScript)}
		id := u.run(0, "submit -detach -func f 1")
		u.run(0, "wait %s", id)

		for _, c := range []struct {
			line   string
			status int
			want   string
		}{
			{"submit -q omits", 0, "left out"},
			{"map -q omits ::: a", 0, "left out"},
			{"submit -q -all -out a strays", 2, "stray"},
			{"submit -q kills", 0, ""},
			{"logs -q " + id, 1, "can't show the result"},
			{"logs -json " + id, 1, "1 function"},
			{"logs -stream stderr " + id, 0, ""},
		} {
			u.run(c.status, "%s", c.line)
			if !strings.Contains(u.stderr, c.want) || c.want == "" && u.stderr != "" {
				t.Errorf("%s says %q, want %q", c.line, u.stderr, c.want)
			}
		}
	})
}
