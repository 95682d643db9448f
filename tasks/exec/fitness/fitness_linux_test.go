package fitness

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
)

// mounted returns the directory of a new file system.
func mounted(t *testing.T, flags uintptr, options string) string {
	t.Helper()
	dir := t.TempDir()
	if err := unix.Mount("tmpfs", dir, "tmpfs", flags, options); err != nil {
		t.Skipf("no file system can be mounted here: %v", err)
	}
	t.Cleanup(func() { unix.Unmount(dir, unix.MNT_DETACH) })
	return dir
}

func TestRoomNamesMissingResource(t *testing.T) {
	fill := func(t *testing.T, dir string, size int) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, "fill"), make([]byte, size), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	full := mounted(t, 0, "size=4m")
	if got := Room(&workdir.Config{Root: full}, Fit); got != Fit {
		t.Errorf("of an empty disk Room = %q", got)
	}
	fill(t, full, 4<<20)
	if got := Room(&workdir.Config{Root: full}, Fit); got != DiskFull {
		t.Errorf("of a full disk Room = %q, want %q", got, DiskFull)
	}
	fill(t, full, 4<<20-60<<10) // more than one hundredth is free, and less than two
	for was, want := range map[string]string{Fit: Fit, DiskFull: DiskFull} {
		if got := Room(&workdir.Config{Root: full}, was); got != want {
			t.Errorf("of a nearly full disk Room = %q after %q, want %q", got, was, want)
		}
	}
	inodes := mounted(t, 0, "nr_inodes=20")
	for i := range 19 {
		if err := os.Mkdir(filepath.Join(inodes, fmt.Sprint(i)), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if got := Room(&workdir.Config{Root: inodes}, Fit); got != InodesFull {
		t.Errorf("without inodes Room = %q, want %q", got, InodesFull)
	}
}

func TestTry(t *testing.T) {
	dir := t.TempDir()
	if got := Try(t.Context(), &workdir.Config{Root: dir, Limits: process.Limits{OpenFiles: 100}}); got != Fit {
		t.Errorf("Try = %q, want a fit machine", got)
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("Try left %v", left)
	}
	if got := Try(t.Context(), &workdir.Config{Root: mounted(t, unix.MS_NOEXEC, "")}); got != Fit {
		t.Errorf("where no file can be executed Try = %q; most tasks run programs of this machine", got)
	}
	if got := Try(t.Context(), &workdir.Config{Root: filepath.Join(dir, "none")}); got != NotWritable {
		t.Errorf("without its directory Try = %q, want %q", got, NotWritable)
	}
	if got := Try(t.Context(), &workdir.Config{Root: mounted(t, unix.MS_RDONLY, "")}); got != NotWritable {
		t.Errorf("on a read-only disk Try = %q, want %q", got, NotWritable)
	}
}
