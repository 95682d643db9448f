package top

import (
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

func TestMembersShowGPUsInUse(t *testing.T) {
	one := 1
	rows := membersOf([]api.Member{{Name: "a", Resources: tasks.Resources{tasks.GPU: 2}, BusyGPUs: &one}, {Name: "b"}})
	cells := [][]string{rows[0].cells(noon), rows[1].cells(noon)}

	l := list{unfiltered: rows}
	columns := l.addGPUs(columnsOf(paneMembers, 100), rows, cells)
	if columns[gpuColumn].title != "GPUS" || cells[0][gpuColumn] != "1/2" || cells[1][gpuColumn] != "-" {
		t.Errorf("columns %v with cells %q, want GPUS with 1/2 and -", columns, cells)
	}
}
