package filelock

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestLocksExcludeThoseOfEarlierReleases(t *testing.T) {
	flock := func(f *os.File) error { return unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB) }
	fcntl := func(f *os.File) error {
		return unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_WRLCK})
	}

	for _, c := range []struct {
		name         string
		try, earlier func(*os.File) error
		release      func(*os.File)
	}{
		{name: "plain lock", try: TryLock, earlier: flock, release: Release},
		{name: "claim", try: TryClaim, earlier: fcntl, release: ReleaseClaim},
	} {
		t.Run(c.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "lock")
			held := open(t, path)
			if err := c.try(held); err != nil {
				t.Fatal(err)
			}
			if err := c.earlier(open(t, path)); err == nil {
				t.Fatal("an earlier release got the lock too")
			}

			c.release(held)
			if err := c.earlier(open(t, path)); err != nil {
				t.Fatalf("lock of the released file = %v, want nil", err)
			}
			if err := c.try(open(t, path)); !errors.Is(err, ErrLocked) {
				t.Errorf("lock beside that of an earlier release = %v, want ErrLocked", err)
			}
		})
	}
}

func open(t *testing.T, path string) *os.File {
	t.Helper()
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f
}
