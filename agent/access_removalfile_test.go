package agent_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/secret"
)

func (p *removalPool) diagnose(on int, addrs ...string) api.Diagnosis {
	p.t.Helper()
	d, err := p.Agent(on).Diagnose(p.t.Context(), addrs)
	if err != nil {
		p.t.Fatal(err)
	}
	return d
}

func TestStaleSecretFileIsReportedAndRepaired(t *testing.T) {
	t.Parallel()
	inRemovalPool(t, 3, nil, func(t *testing.T, p *removalPool) {
		p.remove(1, "n3")
		p.save(2, secret.Chain{{Secret: p.old}})

		if f := p.Agent(2).Info().StaleSecretFile; f == nil || f.Path != p.file(2) {
			t.Errorf("Info reports the stale file %+v, want %s", f, p.file(2))
		}
		if d := p.diagnose(2); !slices.ContainsFunc(d.Findings, func(f api.Finding) bool { return f.Cause == api.CauseSecretFile }) {
			t.Errorf("the findings are %+v, want the stale file", d.Findings)
		}

		time.Sleep(10 * time.Second)
		if f := p.Agent(2).Info().StaleSecretFile; f != nil {
			t.Errorf("the file is still stale: %+v", f)
		}
		p.rotate(2, secret.Grace)
		p.wantPool(1, 2)
	})
}

func TestRemoveReportsSecretFilesThatWereNotWritten(t *testing.T) {
	t.Parallel()
	inRemovalPool(t, 4, nil, func(t *testing.T, p *removalPool) {
		for _, i := range []int{1, 2} { // a file in place of the directory stops root too
			dir := filepath.Dir(p.file(i))
			if err := os.RemoveAll(dir); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(dir, nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}

		for _, h := range p.remove(1, "n4").Stay {
			if want := h.Name != "n3"; !h.Updated || (h.FileProblem != "") != want {
				t.Errorf("%+v, want it updated, and a problem with the file: %t", h, want)
			}
		}
	})
}
