//go:build integration

package scenarios

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
)

func TestOnlyKeeperThatStartsWithoutCopyStaysKeeper(t *testing.T) {
	t.Parallel()
	for name, allOff := range map[string]bool{"the keeper was off": false, "all were off": true} {
		t.Run(name, func(t *testing.T) {
			var state string
			noteState := func(i int, cfg *agent.Config) {
				if i == 2 {
					state = cfg.StateDir
				}
			}
			inLastingPool(t, 2, func(t *testing.T, p *agentlab.KeptPool) {
				p.Keep("n2")
				p.Kill(2)
				if allOff {
					p.RestartAlone()
				}
				if err := os.Rename(filepath.Join(state, "pool"), filepath.Join(state, "lost")); err != nil {
					t.Fatal(err)
				}
				p.Restart(t, 2)
				time.Sleep(time.Minute)

				const finding = "n2 has lost its copy"
				_, err := p.SubmitNap()
				hasCode(t, err, http.StatusServiceUnavailable, api.CodeNoMajority, finding, "force-leave pool")
				d, err := p.Agent(2).Diagnose(t.Context(), nil)
				if !slices.ContainsFunc(d.Findings, func(f api.Finding) bool { return strings.Contains(f.Text, finding) }) {
					t.Errorf("Diagnose = %+v, %v; want %q", d.Findings, err, finding)
				}

				if _, err := agentlab.ClientOf(t, p.Cluster, 1).ForceLeave(t.Context(), "pool"); err != nil {
					t.Fatal(err)
				}
				p.AwaitNoKeepers(1)
				p.WantNoKeepers()
				p.Keep("n2")
			}, noteState)
		})
	}
}
