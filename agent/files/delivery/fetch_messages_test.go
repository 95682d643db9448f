package delivery

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
)

func TestFetchOfCancelledOrRetriedJobDoesNotAdviseOut(t *testing.T) {
	for want, run := range map[string]api.RunSummary{
		"see how it ended": {Count: 1, Cancelled: 1},
		"latest retry":     {Count: 1, Done: 1, Retries: &[]tasks.ID{{}}},
	} {
		got := NothingFetched(tasks.ID{}, &run, nil, filetree.NameList{}).Error()
		if !strings.Contains(got, want) || strings.Contains(got, "-out") {
			t.Errorf("got %q, want %q in it and no -out", got, want)
		}
	}
}
