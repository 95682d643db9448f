//go:build integration

package scenarios

import (
	"bytes"
	"log"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/agentlab"
)

// noEffectCounter counts the warnings about settings without effect.
type noEffectCounter struct{ atomic.Int32 }

func (c *noEffectCounter) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte("doesn't apply to the keepers' jobs")) {
		c.Add(1)
	}
	return len(line), nil
}

func TestKeepersReportRetentionAndUnusedSettings(t *testing.T) {
	var warnings noEffectCounter
	withLog := func(_ int, cfg *agent.Config) { cfg.Logger = log.New(&warnings, "", 0) }

	agentlab.InKeptPool(t, 2, func(t *testing.T, p *agentlab.KeptPool) {
		if err := p.Agent(1).SetRetain(time.Hour, 50, 1<<20); err != nil {
			t.Fatal(err)
		}
		want := api.KeeperRetention{Seconds: 3600, Tasks: 50, Bytes: 1 << 20}
		if got := p.Keep("n2").Retention; got != want {
			t.Errorf("retention = %+v, want %+v", got, want)
		}

		if err := p.Agent(2).SetRetain(2*time.Hour, 50, 0); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if got := warnings.Load(); got != 1 {
			t.Errorf("%d warnings, want one, for -retain", got)
		}
	}, withLog, agenttest.KeepState(t))
}
