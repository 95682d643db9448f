package taskfs

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// libfuse gives an open file another name in place of removing it.
func TestRemoveEndsWithOpenFileOnFUSE(t *testing.T) {
	defer func(was func(*os.Root, string) error) { unlink = was }(unlink)
	names := 0
	unlink = func(dir *os.Root, name string) error {
		if st, err := dir.Lstat(name); err != nil || st.IsDir() {
			return dir.Remove(name)
		}
		names++
		return dir.Rename(name, fmt.Sprint(".fuse_hidden", names))
	}
	dir := filepath.Join(t.TempDir(), "dir")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "open"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := RemoveAll(dir); err == nil {
		t.Error("RemoveAll = nil, but the directory is there still")
	}
}
