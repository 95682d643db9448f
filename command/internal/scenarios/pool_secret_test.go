//go:build integration

package scenarios

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/test/harness/apitest"
)

func TestSecretRefusesFileThatAgentIgnores(t *testing.T) {
	t.Parallel()
	stale := filepath.Join(t.TempDir(), "stale")
	other := filepath.Join(t.TempDir(), "other")
	old := secret.Chain{{Secret: secret.New()}}
	for _, path := range []string{stale, other} {
		if err := old.Save(path); err != nil {
			t.Fatal(err)
		}
	}

	b := apitest.New(t, cmdtest.Script)
	b.Self.StaleSecretFile = &api.StaleSecretFile{Path: stale, Cause: "read-only file system"}
	addr := cmdtest.Serve(t, server.NewHandler(b, server.Options{}))

	for _, verb := range []string{"rotate", "rotate -now", "token", "show"} {
		for path, want := range map[string]int{stale: 1, other: 0} {
			con := cmdtest.NewConsole("")
			con.Vars["SCAGENT_ADDR"] = addr
			status := command.Run(&con.Env, append(strings.Fields("secret "+verb), "-secret-file", path))
			if status != want || strings.Contains(con.Err.String(), "read-only") != (want == 1) {
				t.Errorf("secret %s of %s = %d, want %d: %s", verb, path, status, want, con.Err.String())
			}
		}
	}
	if now, err := secret.Load(stale); err != nil || !now.Equal(old) {
		t.Errorf("the stale file has changed: %v", err)
	}
}
