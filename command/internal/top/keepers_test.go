package top

import (
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
)

// keptModel returns a model with a run of the keepers. Its answer has waited for a lost leader.
func keptModel() *model {
	m := newModel(func(*api.TaskStatus) string { return "" })
	m.kept = true
	m.storeAnswer(&answer{
		request: request{members: true, runs: leastRuns}, cost: [numPanes]time.Duration{paneRuns: 5 * time.Second},
		members: []api.Member{{Name: "nas", Keeper: true}},
		runs:    []api.RunSummary{{Run: id(1, 0), From: "laptop", Several: true, Count: 2, Queued: 2, QueuedAt: ago(time.Minute)}},
	}, noon)
	return m
}

func TestViewShowsKeepersAndRemedy(t *testing.T) {
	m := keptModel()
	m.keepers = api.Keepers{Problem: "the keepers have no majority; start the agent on pi or server, or run on nas: scagent keep -recover",
		Keepers: []api.Keeper{{Name: "nas", State: "follower", Lacks: "a leader"}}}
	s := newScreen(80, 24)
	m.draw(s, noon)
	if text := strings.Join(strings.Fields(s.String()), " "); !strings.Contains(text, m.keepers.Summary()) {
		t.Errorf("the screen is\n%s\nwant %q", s, m.keepers.Summary())
	}
}

func TestLostLeaderDoesNotDelayRefresh(t *testing.T) {
	m, later := keptModel(), noon.Add(4*time.Second)
	if req := m.nextRequest(later); req.runs == 0 || !req.run.IsZero() {
		t.Errorf("without a leader the request is %+v; want runs, and no tasks", req)
	}
	m.keepers.Running = true
	if req := m.nextRequest(later); req.run != id(1, 0) {
		t.Errorf("with a leader the request is %+v; want the tasks of the run", req)
	}
}
