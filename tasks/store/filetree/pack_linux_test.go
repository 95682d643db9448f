package filetree

import (
	"errors"
	"io"
	"os"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/test/harness/suite"
)

// If an overlay's layers are on different file systems, a directory gets a new inode number whenever it leaves the kernel's cache.
func TestPackerAcceptsDirectoryWithUnstableInode(t *testing.T) {
	suite.Requires(t, suite.Mounts)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	top := t.TempDir()
	runtime.LockOSThread() // the thread and its namespace end with the test
	must(unix.Unshare(unix.CLONE_NEWNS))
	must(unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""))

	mount := func(kind, dir, options string) {
		must(os.Mkdir(dir, 0o755))
		must(unix.Mount(kind, dir, kind, 0, options))
		t.Cleanup(func() { must(unix.Unmount(dir, unix.MNT_DETACH)) })
	}
	mount("tmpfs", top+"/a", "")
	mount("tmpfs", top+"/b", "")
	dirWithFile(t, top+"/a/data")
	mount("overlay", top+"/merged", "xino=off,lowerdir="+top+"/a:"+top+"/b")

	p := NewPacker(NewWriter(io.Discard))
	p.Skip = func(string, string) bool {
		must(unix.Mount("", top+"/merged", "", unix.MS_REMOUNT|unix.MS_RDONLY, "")) // empties the cache
		return false
	}
	if err := p.Add(top+"/merged/data", "."); err != nil {
		t.Errorf("got %v, but the directory has not moved", err)
	}
}

func TestPackerAcceptsEmptyDirectoryWithoutSearchPermission(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := errors.Join(os.Chmod(".", 0o755), os.Mkdir("empty", 0o644), os.Chmod("empty", 0o644)); err != nil {
		t.Fatal(err)
	}

	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if os.Geteuid() == 0 {
		unix.Setfsuid(65534) // root may search any directory
		defer unix.Setfsuid(0)
	}

	if err := NewPacker(NewWriter(io.Discard)).Add("empty", "empty"); err != nil {
		t.Error(err)
	}
}
