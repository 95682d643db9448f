package interpreter_test

import (
	"bytes"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/project"
)

func TestFailedCallKeepsItsChanges(t *testing.T) {
	savesAndFails := map[tasks.Kind]string{
		tasks.Python: `os.system("echo trained >model") / 0`,
		tasks.Node:   `require("fs").writeFileSync("model", "trained"); throw new Error("no plot")`,
	}
	inProject := func(a *execution.Attempt) {
		a.Task.Project = &tasks.Project{Path: "/missing/p"}
		project.KeepChanges(a.Task)
	}

	inBothLanguages(t, func(t *testing.T, r *rig) {
		r.base = inProject

		for name, always := range map[string]bool{project.KeptChanges: false, ".": true} {
			got := r.wantFailure(tasks.Failed, "", "run", argument(savesAndFails[r.kind]), func(a *execution.Attempt) { a.Task.Always = always })
			if len(got.Outputs) != 1 || got.Outputs[0].Name != name || !bytes.Contains(got.Outputs[0].Inline, []byte("trained")) {
				t.Errorf("with Always=%t, the call returns %+v, want the model in %q", always, got.Outputs, name)
			}
			r.shell("test ! -e model")
		}

		if got := r.wantFailure(tasks.Failed, "", "run", argument("unknown")); len(got.Outputs) > 0 {
			t.Errorf("a call that changed nothing returns %+v", got.Outputs)
		}
	})
}
