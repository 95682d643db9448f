//go:build integration && unix

package scenarios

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
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
)

// withStoredResult starts an agent, and runs a job that returns the file f in a tree. It also returns the directory of
// the blobs.
func withStoredResult(t *testing.T) (c *client.Client, job tasks.ID, blobs string) {
	t.Helper()
	dir := t.TempDir()
	pool := agenttest.Loopback(t, 1, func(_ int, cfg *agent.Config) {
		cfg.Temporary = false
		cfg.StateDir = dir
		if os.Getuid() == 0 {
			cfg.Policy.RunAs = "root" // others cannot reach the directory of the test
		}
	})

	c = agentlab.ClientOf(t, pool, 1)
	job = agentlab.RunShell(t, c, tasks.Any(), "head -c 300000 /dev/zero >f", "f")
	return c, job, filepath.Join(dir, "blobs")
}

// onlyBlob returns the one file in a directory of blobs that has the hash, which may be a pattern.
func onlyBlob(t *testing.T, blobs, hash string) string {
	t.Helper()
	stored, _ := filepath.Glob(filepath.Join(blobs, hash+"-[0-9]"))
	if len(stored) != 1 {
		t.Fatalf("the agent has the files %q, want one", stored)
	}
	return stored[0]
}

func TestDamagedResultReachesNeitherLaterJobNorClient(t *testing.T) {
	c, job, blobs := withStoredResult(t)
	result := onlyBlob(t, blobs, "*")
	if got := agentlab.ArrivingFiles(t, c, job, "f"); got != "f" {
		t.Fatalf("the later job gets %q, want f", got)
	}

	if err := os.WriteFile(result, []byte("wrong"), 0o600); err != nil {
		t.Fatal(err)
	}

	if got := agentlab.ArrivingFiles(t, c, job, "f"); !strings.Contains(got, "damaged") {
		t.Errorf("the later job gets %q, want an error that names the damage", got)
	}
	hash, _, _ := strings.Cut(filepath.Base(result), "-")
	_, err := c.GetBlob(t.Context(), hash)
	hasCode(t, err, http.StatusGone, api.CodeDamagedBlob, "run its job again")
}

// A later job gets a copy of each file of a tree.
func TestDamagedCopyIsMadeAgainFromIntactResult(t *testing.T) {
	c, job, blobs := withStoredResult(t)
	if got := agentlab.ArrivingFiles(t, c, job, "f"); got != "f" {
		t.Fatalf("the later job gets %q, want f", got)
	}

	hash := fmt.Sprintf("%x", sha256.Sum256(make([]byte, 300000)))
	if err := os.WriteFile(onlyBlob(t, blobs, hash), []byte("wrong"), 0o600); err != nil {
		t.Fatal(err)
	}

	if got := taking(t, c, job, "f", "head -c 300000 /dev/zero | cmp - f && echo same"); !strings.Contains(got, "same") {
		t.Errorf("the later job says %q, want that it has the bytes of the result", got)
	}
}
