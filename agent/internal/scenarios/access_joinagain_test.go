//go:build integration

package scenarios

import (
	"context"
	"net"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/agent/secret"
)

func TestRepeatedJoinWithoutAgentSucceedsWithValidSecret(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		option, _ := agentlab.SecretFiles(t, secret.New())
		c := invitable(t, 1, option, withoutSocket)
		code := newInvitation(t, c.Agent(1), 1)
		file := filepath.Join(t.TempDir(), "secret")
		dial := func(ctx context.Context, addr string) (net.Conn, error) { return c.Net.Host(c.Host(9)).Dial(ctx, addr) }
		for range 2 {
			if pool, err := code.Join("pi", file, dial); err != nil || pool != "n1" {
				t.Fatalf("Join = %q, %v; want n1", pool, err)
			}
		}

		if err := (secret.Chain{{Secret: secret.New()}}).Save(file); err != nil {
			t.Fatal(err)
		}
		if _, err := code.Join("pi", file, dial); err == nil {
			t.Error("Join succeeds with another secret in the file")
		}
	})
}
