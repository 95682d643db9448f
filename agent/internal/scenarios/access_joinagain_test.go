//go:build integration

package scenarios

import (
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/agent/secret"
)

func TestRepeatedJoinWithoutAgentSucceedsWithValidSecret(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := invitable(t, 1)
		code := newInvitation(t, c.Agent(1), 1)
		file := filepath.Join(t.TempDir(), "secret")
		guest := invite.Guest{Name: "pi", File: file, Dial: c.Net.Host(c.Host(9)).Dial}
		for range 2 {
			if pool, err := guest.Join(t.Context(), code); err != nil || pool != "n1" {
				t.Fatalf("Join = %q, %v; want n1", pool, err)
			}
		}

		if err := (secret.Chain{{Secret: secret.New()}}).Save(file); err != nil {
			t.Fatal(err)
		}
		if _, err := guest.Join(t.Context(), code); err == nil {
			t.Error("Join succeeds with another secret in the file")
		}
	})
}
