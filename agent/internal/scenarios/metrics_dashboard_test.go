//go:build integration

package scenarios

import (
	"encoding/json"
	"os"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/runner/function"
)

// dashboard is the part of docs/deploy/grafana.json that the test reads.
type dashboard struct {
	Panels []struct {
		ID      int
		Type    string
		Title   string
		Targets []struct{ Expr string }
	}
	Templating struct {
		List []struct{ Name, Definition string }
	}
}

func TestDashboardUsesExistingMetrics(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../../docs/deploy/grafana.json")
	if err != nil {
		t.Fatal(err)
	}
	var d dashboard
	if err := json.Unmarshal(text, &d); err != nil {
		t.Fatal(err)
	}
	asked := map[string]string{} // panel or variable, by query
	for _, v := range d.Templating.List {
		asked[v.Definition] = "variable " + v.Name
	}
	ids := map[int]bool{}
	for _, p := range d.Panels {
		if ids[p.ID] || p.ID == 0 {
			t.Errorf("panel %q has the id %d, want one of its own", p.Title, p.ID)
		}
		ids[p.ID] = true
		if len(p.Targets) == 0 && p.Type != "row" {
			t.Errorf("panel %q asks for nothing", p.Title)
		}
		for _, q := range p.Targets {
			asked[q.Expr] = "panel " + p.Title
		}
	}

	dir := t.TempDir()
	there := map[string]bool{}
	synctest.Test(t, func(t *testing.T) {
		withSecret, _ := agentlab.SecretFiles(t, secret.New())
		c := agenttest.New(t, 1, withSecret, agenttest.Option(func(_ int, cfg *agent.Config) { // an agent with a journal
			cfg.StateDir = dir
		}))
		s := tasks.Submission{Task: tasks.Task{Kind: tasks.Function, Name: function.Noop}, Target: tasks.Any(), Options: tasks.DefaultOptions()}
		run, err := c.Agent(1).Submit(t.Context(), s)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := run.Wait(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := c.Agent(1).Keep(t.Context(), api.KeepRequest{Hosts: []string{"n1"}}); err != nil {
			t.Fatal(err)
		}
		(&agentlab.KeptPool{Cluster: c, T: t}).AwaitKeepers(1)
		text, _ := metricsOf(t, c.Agent(1))
		for _, m := range regexp.MustCompile(`(?m)^# TYPE (\S+) (\S+)$`).FindAllStringSubmatch(text, -1) {
			there[m[1]] = true
			if m[2] == "histogram" {
				there[m[1]+"_bucket"], there[m[1]+"_count"], there[m[1]+"_sum"] = true, true, true
			}
		}
	})
	names := regexp.MustCompile(`\b(scagent|process|go)_[a-z0-9_]+`)
	found := 0
	for query, where := range asked {
		for _, name := range names.FindAllString(query, -1) {
			found++
			if strings.HasPrefix(name, "process_") && runtime.GOOS != "linux" { // other systems have fewer
				continue
			}
			if !there[name] {
				t.Errorf("%s asks for %s, which agents do not have: %s", where, name, query)
			}
		}
	}
	if found < len(d.Panels) {
		t.Errorf("%d names of metrics were found in %d panels, want one in each at least", found, len(d.Panels))
	}
}
