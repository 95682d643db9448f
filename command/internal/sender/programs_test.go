package sender

import (
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/programs"
)

func TestOnlyProjectOnProgramsOfWorkersAsksForBuilds(t *testing.T) {
	project := &tasks.Project{}

	for name, c := range map[string]struct {
		task tasks.Task
		want bool
	}{
		"project":    {tasks.Task{Added: tasks.Added{Project: project}}, true},
		"no project": {tasks.Task{}, false},
		"image":      {tasks.Task{Added: tasks.Added{Project: project}, Image: &tasks.Image{}}, false},
	} {
		s := &Sender{}
		c.task.Kind = tasks.Command
		s.AskForBuilds(&c.task)

		if got := programs.HasRequest(&c.task); got != c.want {
			t.Errorf("%s: HasRequest = %t, want %t", name, got, c.want)
		}
	}
}
