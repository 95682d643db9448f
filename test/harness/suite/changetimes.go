package suite

import (
	"os"
	"testing"

	"github.com/scagent/scagent/tasks/store/fsutil"
)

// DirWithChangeTimes returns a new directory on a file system that keeps change times, or skips the test.
func DirWithChangeTimes(t *testing.T) string {
	for _, disk := range []string{os.TempDir(), "/tmp", "/var/tmp"} {
		if !fsutil.KeepsChangeTimes(disk) {
			continue
		}

		if dir, err := os.MkdirTemp(disk, "scagent-test-"); err == nil {
			t.Cleanup(func() { os.RemoveAll(dir) })
			return dir
		}
	}

	t.Skip("no temporary directory is on a file system that keeps change times")
	return ""
}
