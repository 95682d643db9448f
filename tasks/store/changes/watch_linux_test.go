package changes

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// watchedDir has the files a, b and d/c, and the empty directory e.
type watchedDir struct {
	*os.Root
	snapshot *Snapshot
	outside  string
}

func newWatchedDir(t *testing.T) *watchedDir {
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { root.Close() })

	d := &watchedDir{Root: root, outside: t.TempDir()}
	err = errors.Join(d.Mkdir("d", 0o755), d.Mkdir("e", 0o755), d.write("a"), d.write("b"), d.write("d/c"))

	names := []string{".", "a", "b", "d", "d/c", "e"}
	for _, name := range names {
		err = errors.Join(err, d.age(name))
	}

	d.snapshot = New(TimesShowWrites(d.outside))
	d.snapshot.Watch(root.Name())
	t.Cleanup(d.snapshot.Close)
	if w := d.snapshot.watch; w != nil {
		ignoreMounts(t, w.notifier)
	}

	if err := errors.Join(err, d.snapshot.Record(root, names)); err != nil {
		t.Fatal(err)
	}
	if !d.snapshot.IsWatched() {
		t.Skip("this file system reports no changes")
	}
	return d
}

// ignoreMounts hides the machine's mount table from a notifier. Otherwise any mount by another process would cause a scan.
func ignoreMounts(t *testing.T, n *notifier) {
	null, err := unix.Open(os.DevNull, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}

	unix.Close(n.mounts)
	n.mounts = null
}

func (d *watchedDir) write(name string) error { return d.WriteFile(name, []byte("text"), 0o644) }
func (d *watchedDir) age(name string) error   { return d.Chtimes(name, time.Time{}, time.Unix(1e9, 0)) }

func (d *watchedDir) writeThroughLinkOutside() error {
	link := filepath.Join(d.outside, "link")
	return errors.Join(os.Link(filepath.Join(d.Name(), "a"), link), os.WriteFile(link, []byte("other"), 0), os.Remove(link))
}

func (d *watchedDir) overflow() error {
	for range readLimit("max_queued_events")/2 + 1 {
		fd, err := unix.Open(filepath.Join(d.Name(), "d"), unix.O_RDONLY, 0)
		if err != nil {
			return err
		}
		unix.Close(fd)
	}
	return nil
}

func TestWatchedDirectoryIsScannedOnlyAfterDoubt(t *testing.T) {
	for _, c := range []struct {
		name      string
		do        func(*watchedDir) error
		want      []Change
		wantScans int
	}{
		{name: "nothing", do: func(*watchedDir) error { return nil }},
		{name: "new file", do: func(d *watchedDir) error { return d.write("d/new") }, want: []Change{{"d", Touched}, {"d/new", Created}}},
		{name: "new directory", do: func(d *watchedDir) error { return d.MkdirAll("e/f/g", 0o755) }, want: []Change{{"e", Touched}, {"e/f", Created}}},
		{name: "write", do: func(d *watchedDir) error { return d.write("d/c") }, want: []Change{{"d/c", Changed}}},
		{name: "mode", do: func(d *watchedDir) error { return d.Chmod("d", 0o700) }, want: []Change{{"d", Changed}}},
		{name: "rename", do: func(d *watchedDir) error { return d.Rename("a", "b") }, want: []Change{{".", Touched}, {"a", Removed}, {"b", Changed}}},
		{name: "hard link outside", do: (*watchedDir).writeThroughLinkOutside, want: []Change{{"a", Changed}}},

		{
			name:      "overflow",
			do:        func(d *watchedDir) error { return errors.Join(d.overflow(), d.write("a")) },
			want:      []Change{{"a", Changed}},
			wantScans: 1,
		},
		{
			name:      "moved directory",
			do:        func(d *watchedDir) error { return d.Rename("d", "e/d") },
			want:      []Change{{".", Touched}, {"d", Removed}, {"d/c", Removed}, {"e", Touched}, {"e/d", Created}},
			wantScans: 2,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := newWatchedDir(t)
			if err := c.do(d); err != nil {
				t.Fatal(err)
			}

			for range 2 {
				if got, err := d.snapshot.Compare(d.Root); err != nil || !slices.Equal(got, c.want) {
					t.Errorf("Compare = %v, %v; want %v", got, err, c.want)
				}
			}
			if got := d.snapshot.Scans(); got < c.wantScans || got > 0 && c.wantScans == 0 {
				t.Errorf("two comparisons have made %d scans; want %d", got, c.wantScans)
			}
		})
	}
}

func TestDirectoryThatWasMadeAgainIsWatchedAgain(t *testing.T) {
	d := newWatchedDir(t)
	if err := errors.Join(d.overflow(), d.Remove("e"), d.Mkdir("e", 0o755), d.age("e")); err != nil {
		t.Fatal(err)
	}
	if _, err := d.snapshot.Compare(d.Root); err != nil {
		t.Fatal(err)
	}

	if err := errors.Join(d.write("e/new"), d.age("e")); err != nil {
		t.Fatal(err)
	}
	if got, err := d.snapshot.Compare(d.Root); !slices.Contains(got, Change{"e/new", Created}) {
		t.Errorf("Compare = %v, %v; want the new file", got, err)
	}
}

func TestFilesBeyondTheLimitOfWatchesAreCompared(t *testing.T) {
	d := newWatchedDir(t)
	usedWatches.Add(maxWatches())
	defer usedWatches.Add(-maxWatches())

	if err := errors.Join(d.snapshot.Record(d.Root, []string{"a"}), d.writeThroughLinkOutside()); err != nil {
		t.Fatal(err)
	}
	if got, err := d.snapshot.Compare(d.Root); fmt.Sprint(got) != fmt.Sprint([]Change{{"a", Changed}}) {
		t.Errorf("Compare = %v, %v; want only a", got, err)
	}
}

// An agent receives a signal whenever a task ends, and the Go runtime sends signals to preempt goroutines.
func TestSignalsCauseNoScan(t *testing.T) {
	d := newWatchedDir(t)

	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	thread := unix.Gettid()

	// A signal must arrive during one short system call, so this takes many tries.
	var isDone atomic.Bool
	var sender sync.WaitGroup
	sender.Go(func() {
		for !isDone.Load() {
			unix.Tgkill(os.Getpid(), thread, unix.SIGURG)
			time.Sleep(time.Microsecond)
		}
	})
	for range 300_000 {
		d.snapshot.watch.drain(true)
	}
	isDone.Store(true)
	sender.Wait()

	if got, err := d.snapshot.Compare(d.Root); err != nil || len(got) > 0 || d.snapshot.Scans() > 0 {
		t.Errorf("Compare = %v, %v, with %d scans; want no changes and no scan", got, err, d.snapshot.Scans())
	}
}
