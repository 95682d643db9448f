package top

import (
	"testing"

	"github.com/scagent/scagent/agent/api"
)

func TestRunsShowOwnersOnlyIfThereAreSeveral(t *testing.T) {
	for second, want := range map[string]bool{"": false, "ann@n1": false, "bob@n1": true} {
		first := &run{RunSummary: &api.RunSummary{Owner: "ann@n1"}}
		l := list{unfiltered: []row{first, &run{RunSummary: &api.RunSummary{Owner: second}}}}
		cells := [][]string{first.cells(noon)}

		columns := l.addOwners(columnsOf(paneRuns, 100), []row{first}, cells, 100)
		if got := columns[ownerColumn].title == "OWNER" && cells[0][ownerColumn] == "ann@n1"; got != want {
			t.Errorf("beside a run of %q, the cells are %q; want the owner: %t", second, cells[0], want)
		}
	}
}
