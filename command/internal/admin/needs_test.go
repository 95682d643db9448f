package admin

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

func TestMembersShowsResources(t *testing.T) {
	members := []api.Member{
		{Name: "a", Addr: "10.0.0.1", Port: 1, Resources: tasks.Resources{tasks.GPU: 2, tasks.Memory: 64e9}},
		{Name: "b", Addr: "10.0.0.2", Port: 1, Resources: tasks.Resources{tasks.Memory: 16e9}},
		{Name: "c"},
	}
	if got, want := formatMembers(members, 0), "\na at 10.0.0.1:1: has gpu=2,memory=64GB\n"; !strings.HasSuffix(got, want) {
		t.Errorf("members prints\n%s\nwant at its end%s", got, want)
	}
	want := "NAME  RESOURCES\na     gpu=2,memory=64GB\nb     memory=16GB\nc     -\n"
	if got := (&membersOptions{resources: true}).format(members, 0); got != want {
		t.Errorf("members -resources prints\n%s\nwant\n%s", got, want)
	}
}

func TestMembersShowsGPUsInUseOnlyOnTerminal(t *testing.T) {
	one := 1
	members := []api.Member{
		{Name: "new", Resources: tasks.Resources{tasks.GPU: 2}, BusyGPUs: &one},
		{Name: "old", Resources: tasks.Resources{tasks.GPU: 4}},
		{Name: "cpu"},
	}

	terminal := formatMembers(members, 100)
	for _, want := range []string{"SLOTS  GPUS", " 1/2 ", " ?/4 "} {
		if !strings.Contains(terminal, want) {
			t.Errorf("the table lacks %q:\n%s", want, terminal)
		}
	}
	if others := formatMembers(members, 0) + formatMembers(members[2:], 100); strings.Contains(others, "GPUS") {
		t.Errorf("a pipe or a pool without GPUs gets the column:\n%s", others)
	}
}
