package agent

import (
	"net/http"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/agent/internal/keeper"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks/wire"
)

// PostToPool sends a body to a route of the member pool, without the checks of this agent.
func (a *Agent) PostToPool(route, body string) (*http.Response, error) {
	pool, _ := jobs.PoolOf(a.Members())
	client := http.Client{Transport: a.conns.Keepers}
	return client.Post("http://"+pool.ID+server.PoolPrefix+route, "application/json", strings.NewReader(body))
}

func TestFenceRejectsOlderBootOfPool(t *testing.T) {
	t.Parallel()
	var f fence
	unknown, host := membership.Member{}, membership.Member{ID: "h", Boot: "z"}
	for _, step := range []struct {
		name, node, boot string
		member           membership.Member
		rejected         bool
	}{
		{"the first leader", "p", "b", unknown, false},
		{"the next leader", "p", "c", unknown, false},
		{"the same again", "p", "c", unknown, false},
		{"the first leader, before gossip knows the next", "p", "b", membership.Member{ID: "p", Boot: "b", Traits: membership.Replicated}, true},
		{"a leader whose successor only gossip knows", "p", "c", membership.Member{ID: "p", Boot: "d", Traits: membership.Replicated}, true},
		{"a longer boot", "p", "10", unknown, false},
		{"other keepers", "q", "a", unknown, false},
		{"a host that is named pool", "h", "a", host, false},
	} {
		if err := f.check(wire.Hello{Node: step.node, Name: keeper.Name, Boot: step.boot}, &step.member); (err != nil) != step.rejected {
			t.Errorf("%s: check = %v; want rejected: %v", step.name, err, step.rejected)
		}
	}
}
