package schedule

import (
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/inherited"
	"github.com/scagent/scagent/tasks/store/release"
)

func TestPythonCallsAvoidWorkersThatDropInheritedVariables(t *testing.T) {
	variables := inherited.Variables{Values: map[string]string{"SEED": "1"}}

	for _, c := range []struct {
		kind      tasks.Kind
		inherits  inherited.Variables
		wantOfOld tasks.MismatchCode
	}{
		{tasks.Python, variables, tasks.MismatchTooOld},
		{tasks.Python, inherited.Variables{}, ""},
		{tasks.Command, variables, ""},
	} {
		b := newTable(1, 1)
		old, current := b.workers[0], b.workers[1]
		old.Info.Release = release.Inheritance - 1
		current.Info.Release = release.Inheritance
		old.Info.Kinds = []tasks.Kind{c.kind}
		current.Info.Kinds = old.Info.Kinds

		class := b.queue("a", func(_ *Task, s *tasks.Submission) {
			s.Task.Kind = c.kind
			inherited.Set(&s.Task, c.inherits)
		}).Class

		if got := class.Mismatch(old); got.Code != c.wantOfOld {
			t.Errorf("%s with %v: the previous release has the mismatch %+v, want %q", c.kind, c.inherits, got, c.wantOfOld)
		}
		if got := class.Mismatch(current); got.Found() {
			t.Errorf("%s with %v: the current release has the mismatch %+v, want none", c.kind, c.inherits, got)
		}
	}
}
