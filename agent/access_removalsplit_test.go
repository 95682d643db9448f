package agent_test

import (
	"log"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
)

// split lets n1 remove n3 and n2 remove n4, before either learns of the other removal.
func (p *removalPool) split() {
	heal := p.isolate(2, 1, 4)
	p.remove(1, "n3")
	p.remove(2, "n4")
	heal()
	time.Sleep(2 * time.Minute)
}

func (p *removalPool) wantNoSplit(hosts ...int) {
	p.t.Helper()
	isSplit := func(f api.Finding) bool { return f.Cause == api.CauseSplit }
	for _, i := range hosts {
		if d := p.diagnose(i); slices.ContainsFunc(d.Findings, isSplit) {
			p.t.Errorf("n%d finds %+v, want no split", i, d.Findings)
		}
	}
}

func TestTwoRemovalsAreReportedAsSplit(t *testing.T) {
	t.Parallel()
	inRemovalPool(t, 4, nil, func(t *testing.T, p *removalPool) {
		p.split()

		for on, remedy := range map[int]string{1: "scagent remove n4", 2: "scagent remove n3"} {
			found := p.diagnose(on).Findings
			if len(found) != 1 || found[0].Cause != api.CauseSplit || !strings.Contains(found[0].Remedy, remedy) {
				t.Errorf("n%d finds %+v, want only the split, with %q", on, found, remedy)
			}
		}

		if h := p.remove(1, "n3").Stay[1]; !strings.Contains(h.Problem, "split") {
			t.Errorf("the problem of n2 is %q, want the split", h.Problem)
		}
	})
}

func TestRemedyEndsSplitAndKeepsBothHostsOut(t *testing.T) {
	t.Parallel()
	inRemovalPool(t, 4, nil, func(t *testing.T, p *removalPool) {
		p.split()

		p.remove(1, "n4")
		found := p.diagnose(1).Findings
		if len(found) == 0 || found[0].Cause != api.CauseSplit || strings.Contains(found[0].Remedy, "scagent remove") {
			t.Errorf("n1 finds %+v, want the split without a further removal", found)
		}

		p.save(2, p.chain(1))
		time.Sleep(10 * time.Second)
		p.Kill(2)
		p.Restart(t, 2)
		time.Sleep(time.Minute)
		p.wantPool(1, 2)
		p.wantNoSplit(1, 2)

		// Both removals stay on disk, and must not be blamed for a later difference.
		p.rotate(1, 0)
		p.wantNoSplit(1, 2)
	})
}

func TestOtherSecretAfterCommonRemovalIsNoSplit(t *testing.T) {
	t.Parallel()
	inRemovalPool(t, 3, nil, func(t *testing.T, p *removalPool) {
		p.remove(1, "n3")
		p.rotate(1, 0)
		p.wantNoSplit(1, 2)
	})
}

func TestSplitIsLoggedUnasked(t *testing.T) {
	t.Parallel()
	var lines atomic.Int32
	countLines := func(i int, cfg *agent.Config) {
		if i == 1 {
			cfg.Logger = log.New(lineCounter{"have split the pool", &lines}, "", 0)
		}
	}

	inRemovalPool(t, 4, nil, func(t *testing.T, p *removalPool) {
		p.split()
		if n := lines.Load(); n != 1 {
			t.Errorf("n1 has logged the split %d times, want once", n)
		}
	}, countLines)
}
