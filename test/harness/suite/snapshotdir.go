package suite

import (
	"os"
	"strings"
	"testing"
)

// DirForSnapshot is t.TempDir for the files of -image mine, which takes none from the directory of RunInMemory.
func DirForSnapshot(t *testing.T) string {
	if !strings.HasPrefix(os.TempDir(), "/dev/") {
		return t.TempDir()
	}

	dir, err := os.MkdirTemp("/tmp", "scagent-test-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}
