//go:build integration

package scenarios

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/agent/secret"
)

func TestStaleSecretFileIsReportedAndRepaired(t *testing.T) {
	t.Parallel()
	agentlab.InRemovalPool(t, 3, nil, func(t *testing.T, p *agentlab.RemovalPool) {
		p.Remove(1, "n3")
		p.Save(2, secret.Chain{{Secret: p.Old}})

		if f := p.Agent(2).Info().StaleSecretFile; f == nil || f.Path != p.File(2) {
			t.Errorf("Info reports the stale file %+v, want %s", f, p.File(2))
		}
		if d := p.Diagnose(2); !slices.ContainsFunc(d.Findings, func(f api.Finding) bool { return f.Cause == api.CauseSecretFile }) {
			t.Errorf("the findings are %+v, want the stale file", d.Findings)
		}

		time.Sleep(10 * time.Second)
		if f := p.Agent(2).Info().StaleSecretFile; f != nil {
			t.Errorf("the file is still stale: %+v", f)
		}
		p.Rotate(2, secret.Grace)
		p.WantPool(1, 2)
	})
}

func TestRemoveReportsSecretFilesThatWereNotWritten(t *testing.T) {
	t.Parallel()
	agentlab.InRemovalPool(t, 4, nil, func(t *testing.T, p *agentlab.RemovalPool) {
		for _, i := range []int{1, 2} { // a file in place of the directory stops root too
			dir := filepath.Dir(p.File(i))
			if err := os.RemoveAll(dir); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(dir, nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}

		for _, h := range p.Remove(1, "n4").Stay {
			if want := h.Name != "n3"; !h.Updated || (h.FileProblem != "") != want {
				t.Errorf("%+v, want it updated, and a problem with the file: %t", h, want)
			}
		}
	})
}
