package suite

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
)

// resolveTempDir removes links and a final slash from TMPDIR, which has both on a Mac. Tests compare their directories with those
// that programs print.
func resolveTempDir() {
	given := os.Getenv("TMPDIR")
	if resolved, err := filepath.EvalSymlinks(given); given != "" && err == nil {
		os.Setenv("TMPDIR", resolved)
	}
}

// DirForSockets is t.TempDir with a short path, because that of a socket has at most about 100 bytes. All users can pass through it.
func DirForSockets(t testing.TB) string {
	t.Helper()

	const maxParentBytes = 30
	parent := os.TempDir()
	if len(parent) > maxParentBytes && runtime.GOOS != "windows" {
		parent = "/tmp"
	}

	dir, err := os.MkdirTemp(parent, "s")
	if err != nil {
		t.Skipf("no temporary directory has a path that is short enough for sockets: %v", err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })

	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return dir
}
