package taskfs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// A task can nest directories deeper than the agent can have files open.
func TestRemoveDeepTree(t *testing.T) {
	const files = 300
	var was unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &was); err != nil {
		t.Fatal(err)
	}
	if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: files, Max: was.Max}); err != nil {
		t.Fatal(err)
	}
	defer unix.Setrlimit(unix.RLIMIT_NOFILE, &was)

	top := filepath.Join(t.TempDir(), "top")
	deep := filepath.Join(top, strings.Repeat("a/", 3*files))
	if err := os.MkdirAll(deep, 0o700); err != nil {
		t.Fatal(err)
	}
	for dir := deep; dir != top; dir = filepath.Dir(dir) {
		for _, name := range []string{"f", "d/g"} {
			path := filepath.Join(dir, name)
			if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if len(dir)%7 == 0 {
			if err := os.Chmod(dir, 0); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := RemoveAll(top); err != nil {
		t.Errorf("%.200s", err.Error())
	}
	if _, err := os.Lstat(top); !os.IsNotExist(err) {
		t.Errorf("the directory is there still: %v", err)
	}
}
