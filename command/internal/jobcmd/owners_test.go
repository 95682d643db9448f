package jobcmd

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks/aspect/ownership"
)

func TestTableNamesOwnersOnlyIfThereAreSeveral(t *testing.T) {
	var table TaskTable
	table.Task(&api.TaskStatus{Owner: "ann@n1"})
	table.Task(&api.TaskStatus{})
	if text := table.String(); strings.Contains(text, "OWNER") {
		t.Errorf("the table of one owner is\n%s", text)
	}

	table.Task(&api.TaskStatus{Owner: "bob@n1"})
	if text := table.String(); !strings.Contains(text, "ann@n1") || !strings.Contains(text, "bob@n1") {
		t.Errorf("the table of two owners is\n%s", text)
	}
}

func TestQuestionNamesEachOtherOwnerOnce(t *testing.T) {
	runs := []api.RunSummary{{Owner: "cy@n1"}, {Owner: "ann@n1"}, {}, {Owner: "bob@n1"}, {Owner: "cy@n1"}}
	if got, want := otherOwners(runs, ownership.Identity{Owner: "ann@n1"}), "bob@n1, cy@n1"; got != want {
		t.Errorf("otherOwners = %q, want %q", got, want)
	}
}
