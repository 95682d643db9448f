//go:build integration

package scenarios

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/port"
)

// The announced address does not determine which hosts can connect: an agent that announces
// loopback, because its default route has no private address, may be bound to more.
func TestTrustDescribesAccess(t *testing.T) {
	networks := port.NewNeighbours("").Networks()
	for bind, want := range map[string]string{"127.0.0.1:0": "", "0.0.0.0:0": networks} {
		cfg := agent.DefaultConfig()
		cfg.Name, cfg.Temporary, cfg.Multicast, cfg.Bind, cfg.Advertise = "n", true, false, bind, "127.0.0.1"
		cfg.Open = true
		cfg.NewSecretFile = filepath.Join(t.TempDir(), "none")
		a, err := agent.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		if err := a.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		got := a.Info().Trust
		a.Close()
		if want == "" {
			want = "any user of this host can run tasks here"
		} else {
			want = "any host on " + want + " can run tasks here"
		}
		if !strings.HasPrefix(got, "there is no secret, so "+want) {
			t.Errorf("bound to %s: %q, want %q", bind, got, want)
		}
	}
}
