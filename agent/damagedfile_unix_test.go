//go:build unix

package agent_test

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

func TestDamagedResultReachesNeitherLaterJobNorClient(t *testing.T) {
	dir := t.TempDir()
	pool := agenttest.Loopback(t, 1, func(_ int, cfg *agent.Config) {
		cfg.Temporary = false
		cfg.StateDir = dir
		if os.Getuid() == 0 {
			cfg.Policy.RunAs = "root" // others cannot reach the directory of the test
		}
	})
	c := local(t, pool, 1)
	job := making(t, c, tasks.Any(), "head -c 300000 /dev/zero >f", "f")
	if got := arriving(t, c, job, "f"); got != "f" {
		t.Fatalf("the later job gets %q, want f", got)
	}

	hash := fmt.Sprintf("%x", sha256.Sum256(make([]byte, 300000)))
	stored, _ := filepath.Glob(filepath.Join(dir, "blobs", hash+"-*"))
	if len(stored) != 1 {
		t.Fatalf("the agent has the files %q, want one", stored)
	}
	if err := os.WriteFile(stored[0], []byte("wrong"), 0o600); err != nil {
		t.Fatal(err)
	}

	if got := arriving(t, c, job, "f"); !strings.Contains(got, "damaged") {
		t.Errorf("the later job gets %q, want an error that names the damage", got)
	}
	_, err := c.GetBlob(t.Context(), hash)
	hasCode(t, err, http.StatusGone, api.CodeDamagedBlob, "run its job again")
}
