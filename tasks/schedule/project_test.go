package schedule

import (
	"slices"
	"testing"

	"github.com/scagent/scagent/tasks"
)

func inProject(_ *Task, s *tasks.Submission) { s.Task.Project = &tasks.Project{Path: "/home/me/p"} }

// mountTable has more workers than pick compares by default. Only w0 mounts.
func mountTable() *table {
	b := newTable(slices.Repeat([]int{3}, 2*maxCompared)...)
	b.workers[0].Info.Images = "linux/amd64"

	b.act()
	return b
}

func TestProjectPrefersFreeWorkerThatMounts(t *testing.T) {
	b := mountTable()

	for i, wantsMounts := range []bool{true, true, true, false} {
		task := b.queue("a", inProject)
		b.act()

		if task.Worker == nil {
			t.Fatalf("task %d waits", i)
		}
		if mounts := task.Worker == b.workers[0]; mounts != wantsMounts {
			t.Errorf("task %d goes to %s; want the worker that mounts: %t", i, task.Worker.ID, wantsMounts)
		}
	}
}

func TestListThatUsesItsPathWaitsForWorkersThatMount(t *testing.T) {
	for _, c := range []struct {
		name     string
		mounting []int
		changes  []taskChange
		want     int // how many of 4 tasks get a slot
	}{
		{"path in use", []int{1}, []taskChange{withBuildFile}, 1},
		{"no worker mounts", nil, []taskChange{withBuildFile}, 4},
		{"path not in use", []int{1}, nil, 4},
	} {
		b := newHome([]int{8, 1}, c.mounting...)
		asCall := func(_ *Task, s *tasks.Submission) {
			s.Task.Kind = tasks.Python
			s.Task.Callee = &tasks.Callee{}
		}

		got := 0
		for range 4 {
			task := b.queue("a", append(c.changes, inProject, asCall)...)
			b.act()
			if task.Worker != nil {
				got++
			}
		}
		if got != c.want {
			t.Errorf("%s: %d tasks have a worker, want %d", c.name, got, c.want)
		}
	}
}

func TestListKeepsWaitingAfterItsMountingWorkerHasLeft(t *testing.T) {
	b := newHome([]int{8, 1}, 1)
	asCall := func(_ *Task, s *tasks.Submission) {
		s.Task.Kind = tasks.Python
		s.Task.Callee = &tasks.Callee{}
	}

	b.queue("a", withBuildFile, inProject, asCall)
	b.act()
	b.s.Remove(b.workers[1])

	second := b.queue("a", withBuildFile, inProject, asCall)
	b.act()
	if second.Worker != nil {
		t.Errorf("the second task goes to %s, which can't mount", second.Worker.ID)
	}
}

func TestHolderOfProjectDoesNotReplaceWorkerThatMounts(t *testing.T) {
	b := mountTable()
	task := b.queue("a", inProject)

	if b.s.canReplace(b.workers[1], b.workers[0], task) {
		t.Error("a worker without mounts can replace one that mounts")
	}
}

func TestPreferenceOfUserOutranksMounts(t *testing.T) {
	b := mountTable()
	task := b.queue("a", inProject, func(_ *Task, s *tasks.Submission) { s.Target.Prefer = `name == "w1"` })
	b.act()

	if task.Worker != b.workers[1] {
		t.Errorf("the task goes to %s, want w1", task.Worker.ID)
	}
}
