package ledger

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
)

// useOwnCache returns the directory of scagent in a new cache.
func useOwnCache(t *testing.T) string {
	for _, name := range []string{"XDG_CACHE_HOME", "HOME", "LocalAppData"} {
		t.Setenv(name, t.TempDir())
	}

	cache, _ := os.UserCacheDir()
	return filepath.Join(cache, "scagent")
}

func TestLedgersOfRelease7AreRead(t *testing.T) {
	cache := useOwnCache(t)
	received, applied, conflicted, unknown := tasks.ID{1}, tasks.ID{2}, tasks.ID{3}, tasks.ID{4}
	project := &tasks.Project{Path: "/p", SentAt: time.Unix(1_800_000_030, 0)}
	projectSum := sha256.Sum256([]byte("/p"))

	for name, text := range map[string]string{
		"received/2027-01-15": received.String() + "\n",
		fmt.Sprintf("projects/%x/delivered-1800000000000000000", projectSum[:12]): fmt.Sprintf(`
{"task":"%s","provisional":["7 \"log\" \"ab\""]}

{"task":"%s","conflict":"a was changed"}
`, applied, conflicted),
		fmt.Sprintf("fetched/%s/%x", received, sha256.Sum256([]byte("/dir"))): `{"state":"cd"}`,
	} {
		path := filepath.Join(cache, name)
		os.MkdirAll(filepath.Dir(path), 0o700) // the next call fails too
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	l := Open()
	if !l.DeliveredTo(received, "anywhere") || l.Delivered(unknown) {
		t.Error("the received tasks are not those in the file")
	}
	for task, want := range map[tasks.ID]string{applied: "true ", conflicted: "true a was changed", unknown: "false "} {
		if conflict, found := l.Applied(task, project); fmt.Sprint(found, " ", conflict) != want {
			t.Errorf("Applied(%s) = %q, %t; want %s", task, conflict, found, want)
		}
	}
	if !l.HasFailedFile(FailedFile{7, "log", "ab"}, project) {
		t.Error("the file of the failed task is not known")
	}
	if got := l.Checkpoint(received, "/dir"); got["state"] != "cd" {
		t.Errorf("the checkpoint is %v, want the fingerprint of state", got)
	}
}
