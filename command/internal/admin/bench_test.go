package admin

import (
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestSizeValueRoundTrip(t *testing.T) {
	for _, s := range []string{"1", "1023", "1KiB", "1000000", "64MiB", "1GiB", "1025KiB"} {
		var v cmdflag.SizeValue
		if err := v.Set(s); err != nil || v.String() != s {
			t.Errorf("-size %s is shown as %s, %v", s, v.String(), err)
		}
	}
}

// TestBenchWithoutAgent measures with the agent that bench starts if none runs.
func TestBenchWithoutAgent(t *testing.T) {
	pool := agenttest.Loopback(t, 2, func(_ int, cfg *agent.Config) { cfg.SecretFile = agent.DefaultSecretFile() })
	pool.WaitMembers(t)
	con := cmdtest.NewConsole("")
	l := &agentcmd.LocalStart{Wait: 10 * time.Second, Settle: agentcmd.SettleTime}
	l.Join, l.Cluster, l.Bind, l.NoMulticast = []string{pool.Agent(1).Self().AddrPort.String()}, pool.Agent(1).Info().Cluster, "127.0.0.1", true
	cl, leave, err := agentcmd.StartLocal(t.Context(), &con.Env, l)
	if err != nil {
		t.Fatal(err)
	}
	defer leave()
	o, err := cmdtest.Parsed(benchFlags, []string{"-n", "10", "-inflight", "3", "-size", "128KiB", "-json"})
	if err != nil {
		t.Fatal(err)
	}
	if err := printFigures(t.Context(), &con.Env, cl, o); err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(con.Out.String(), "\n"); n != 7 {
		t.Errorf("%d figures, want 7:\n%s", n, con.Out.String())
	}
}
