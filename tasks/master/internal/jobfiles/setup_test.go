package jobfiles

import (
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/wire"
)

func TestFilesForSetupGoToSetup(t *testing.T) {
	job := Set{Job: tasks.ID{1}, Files: []File{{Input: tasks.Input{Name: "data"}}, {Input: tasks.Input{Name: "lock"}}}}
	task, err := wire.DecodeTask(wire.AppendTask(nil, &tasks.Task{
		Kind:      tasks.Command,
		Setup:     &tasks.Setup{Line: "make", Apart: true},
		JobInputs: []tasks.JobInput{{Job: job.Job, Pattern: "data"}, {Job: job.Job, Pattern: "lock", ForSetup: true}},
	}))
	if err != nil {
		t.Fatal(err)
	}

	if err := AddTo(&task, []Set{job}); err != nil {
		t.Fatal(err)
	}
	own, shared := task.Inputs, task.Setup.Inputs
	if len(own) != 1 || own[0].Name != "data" || len(shared) != 1 || shared[0].Name != "lock" {
		t.Errorf("the task has %+v and its setup %+v; want data and lock", own, shared)
	}
}
