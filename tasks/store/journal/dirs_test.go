package journal

import (
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"github.com/scagent/scagent/tasks/store/fsutil"
)

func TestNewDirectoriesAreSyncedInTheirParents(t *testing.T) {
	root := t.TempDir()
	var synced []string
	record := func(dir string) error {
		synced = append(synced, dir)
		return nil
	}

	for range 2 { // the second call creates nothing
		if err := makeDirs(filepath.Join(root, "a", "b"), record); err != nil {
			t.Fatal(err)
		}
	}

	if want := []string{root, filepath.Join(root, "a")}; !slices.Equal(synced, want) {
		t.Errorf("makeDirs synced %q, want %q", synced, want)
	}
}

func TestFileSystemWithoutDirectorySyncIsNoError(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs /proc, whose directories cannot be synced")
	}
	if err := fsutil.SyncDir("/proc"); err != nil {
		t.Errorf("fsutil.SyncDir(/proc) = %v, want nil", err)
	}
}
