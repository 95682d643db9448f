package jobcmd

import (
	"slices"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
)

func TestCancelAllLeavesJobsOfOtherHosts(t *testing.T) {
	runs := []api.RunSummary{{Run: tasks.ID{1}}, {Run: tasks.ID{2}, From: "id-nas"}, {Run: tasks.ID{3}, From: "id-pi"}}
	e := cmdtest.NewConsole("")
	cl, err := e.Connect(&cmdutil.Common{Addr: cmdtest.KeptAgent(t, &cmdtest.FakeKeepers{Reports: []api.Keepers{cmdtest.OneKeeper}}, map[string]any{"/v1/runs": runs})})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	want := []string{runs[0].Run.String(), runs[1].Run.String()}
	if got, err := openRuns(t.Context(), &e.Env, cl); err != nil || !slices.Equal(got, want) {
		t.Errorf("openRuns = %v, %v; want %v", got, err, want)
	}
}
