//go:build integration

package scenarios

import (
	"log"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
)

func TestTwoRemovalsAreReportedAsSplit(t *testing.T) {
	t.Parallel()
	agentlab.InRemovalPool(t, 4, nil, func(t *testing.T, p *agentlab.RemovalPool) {
		p.Split()

		for on, remedy := range map[int]string{1: "scagent remove n4", 2: "scagent remove n3"} {
			found := p.Diagnose(on).Findings
			if len(found) != 1 || found[0].Cause != api.CauseSplit || !strings.Contains(found[0].Remedy, remedy) {
				t.Errorf("n%d finds %+v, want only the split, with %q", on, found, remedy)
			}
		}

		if h := p.Remove(1, "n3").Stay[1]; !strings.Contains(h.Problem, "split") {
			t.Errorf("the problem of n2 is %q, want the split", h.Problem)
		}
	})
}

func TestRemedyEndsSplitAndKeepsBothHostsOut(t *testing.T) {
	t.Parallel()
	agentlab.InRemovalPool(t, 4, nil, func(t *testing.T, p *agentlab.RemovalPool) {
		p.Split()

		p.Remove(1, "n4")
		found := p.Diagnose(1).Findings
		if len(found) == 0 || found[0].Cause != api.CauseSplit || strings.Contains(found[0].Remedy, "scagent remove") {
			t.Errorf("n1 finds %+v, want the split without a further removal", found)
		}

		p.Save(2, p.Chain(1))
		time.Sleep(10 * time.Second)
		p.Kill(2)
		p.Restart(t, 2)
		time.Sleep(time.Minute)
		p.WantPool(1, 2)
		p.WantNoSplit(1, 2)

		// Both removals stay on disk, and must not be blamed for a later difference.
		p.Rotate(1, 0)
		p.WantNoSplit(1, 2)
	})
}

func TestOtherSecretAfterCommonRemovalIsNoSplit(t *testing.T) {
	t.Parallel()
	agentlab.InRemovalPool(t, 3, nil, func(t *testing.T, p *agentlab.RemovalPool) {
		p.Remove(1, "n3")
		p.Rotate(1, 0)
		p.WantNoSplit(1, 2)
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

	agentlab.InRemovalPool(t, 4, nil, func(t *testing.T, p *agentlab.RemovalPool) {
		p.Split()
		if n := lines.Load(); n != 1 {
			t.Errorf("n1 has logged the split %d times, want once", n)
		}
	}, countLines)
}
