package sender

import (
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/programs"
	"github.com/scagent/scagent/tasks/store/release"
)

func TestOnlyProjectOnProgramsOfWorkersAsksForBuilds(t *testing.T) {
	project := &tasks.Project{}

	for name, c := range map[string]struct {
		task  tasks.Task
		agent release.Number
		want  bool
	}{
		"project":     {tasks.Task{Project: project}, release.Eight, true},
		"no project":  {tasks.Task{}, release.Eight, false},
		"image":       {tasks.Task{Project: project, Image: &tasks.Image{}}, release.Eight, false},
		"older agent": {tasks.Task{Project: project}, release.Seven, false},
	} {
		s := &Sender{agentRelease: func() (release.Number, error) { return c.agent, nil }}
		c.task.Kind = tasks.Command
		s.AskForBuilds(&c.task)

		if got := programs.HasRequest(&c.task); got != c.want {
			t.Errorf("%s: HasRequest = %t, want %t", name, got, c.want)
		}
	}
}
