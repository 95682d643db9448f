//go:build integration && !linux

package endtoend

import (
	"os/exec"
	"path/filepath"
	"testing"
)

func TestClusters(t *testing.T) {
	t.Skip("SKIPPED: tests of whole clusters need Linux: network namespaces")
}

// binary builds the program for the one test that needs no lab.
func binary(t testing.TB) string {
	path := filepath.Join(t.TempDir(), "scagent.exe")
	if out, err := exec.Command("go", "build", "-o", path, "../..").CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, out)
	}
	return path
}
