//go:build integration

package scenarios

import (
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
)

func TestMetricsAndDoctorShowLostMajority(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 5, func(t *testing.T, p *agentlab.KeptPool) {
		metricsHave := func(lines ...string) {
			t.Helper()
			w, began := httptest.NewRecorder(), time.Now()
			p.Agent(5).APIHandler().ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
			if took := time.Since(began); took > 200*time.Millisecond {
				t.Errorf("the metrics took %v", took)
			}
			for _, line := range lines {
				if !strings.Contains(w.Body.String(), "\nscagent_"+line+"\n") {
					t.Errorf("the metrics lack %q", line)
				}
			}
		}
		p.Keep("n3", "n4", "n5")
		metricsHave("keepers 3", "keepers_lacking 0", "keepers_majority 1", "keeper_missing_files 0")
		p.SwitchOff(3)
		p.SwitchOff(4)
		for range 3 {
			metricsHave("keepers 3")
			time.Sleep(10 * time.Second)
		}
		metricsHave("keepers_lacking 3", "keepers_majority 0")
		d, err := p.Agent(1).Diagnose(t.Context(), nil)
		if err != nil || !slices.ContainsFunc(d.Findings, func(f api.Finding) bool {
			return f.Cause == api.CauseKeepers && strings.Contains(f.Text, "can't reach a majority") && strings.Contains(f.Remedy, "keep -recover")
		}) {
			t.Errorf("Diagnose = %+v, %v; want the lost majority with its remedy", d.Findings, err)
		}
	})
}
