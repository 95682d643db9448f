package saved

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

func TestOldestRemovedFilesGoFirst(t *testing.T) {
	useOwnCache(t)
	defer func(before int64) { maxBytes = before }(maxBytes)
	maxBytes = 25

	top := t.TempDir()
	var kept []string
	for _, days := range []int{6, 5, 1} {
		sentAt := time.Now().AddDate(0, 0, -days)
		bin := NewBin(top, sentAt)
		file := filepath.Join(top, "a")
		if err := errors.Join(os.WriteFile(file, make([]byte, 10), 0o644), bin.Take(file, "a", false), os.Chtimes(bin.dir, sentAt, sentAt)); err != nil {
			t.Fatal(err)
		}
		kept = append(kept, filepath.Join(bin.dir, "a"))
	}

	want := func(when string, present ...bool) {
		for i, file := range kept {
			if _, err := os.Stat(file); (err == nil) != present[i] {
				t.Errorf("%s, the file of job %d exists: %t", when, i+1, err == nil)
			}
		}
	}
	want("above the size", false, true, true)

	old := time.Now().AddDate(0, 0, -8)
	os.Chtimes(filepath.Dir(kept[1]), old, old)
	RemoveExpired(top)
	want("after seven days", false, false, true)
}

func useOwnCache(t *testing.T) {
	for _, name := range []string{"XDG_CACHE_HOME", "HOME", "LocalAppData"} {
		t.Setenv(name, t.TempDir())
	}
}

// smallDisk has 100 bytes for saved files.
type smallDisk struct {
	t     *testing.T
	top   string
	paths []string
}

func newSmallDisk(t *testing.T) *smallDisk {
	useOwnCache(t)

	realFree, realAllowed := freeBytes, alwaysAllowedBytes
	t.Cleanup(func() { freeBytes, alwaysAllowedBytes = realFree, realAllowed })

	alwaysAllowedBytes = 0
	freeBytes = func(string) int64 { return 100 - totalBytes(List()) }
	return &smallDisk{t: t, top: t.TempDir()}
}

// save saves a file for a further job.
func (d *smallDisk) save(size int, isResult bool) *Bin {
	bin := NewBin(d.top, time.Now().Add(time.Duration(len(d.paths))*time.Second))
	file := filepath.Join(d.top, "a")
	if err := errors.Join(os.WriteFile(file, make([]byte, size), 0o644), bin.Take(file, "a", isResult)); err != nil {
		d.t.Fatal(err)
	}

	d.paths = append(d.paths, filepath.Join(bin.Dir(), "a"))
	return bin
}

func (d *smallDisk) wantKept(want ...int) {
	d.t.Helper()

	var kept []int
	for i, path := range d.paths {
		if _, err := os.Stat(path); err == nil {
			kept = append(kept, i)
		}
	}
	if !slices.Equal(kept, want) {
		d.t.Errorf("the files of the jobs %v are kept, want %v", kept, want)
	}
}

func TestSavedFilesTakeNoMoreThanIsFree(t *testing.T) {
	disk := newSmallDisk(t)
	disk.save(20, false)
	disk.save(20, true)
	disk.save(20, true)
	disk.wantKept(0, 2)
}

func TestResultsGiveWayBeforeFilesOfUser(t *testing.T) {
	disk := newSmallDisk(t)
	disk.save(10, false)
	disk.save(10, false)
	disk.save(10, true)
	bin := disk.save(10, false)

	bin.MakeRoom(disk.top, 70)
	disk.wantKept(0, 1, 3)

	bin.MakeRoom(disk.top, 101) // that cannot fit
	disk.wantKept(0, 1, 3)
	if notes := bin.TakeNotes(); len(notes) > 0 {
		t.Errorf("the notes are %v, want none", notes)
	}

	bin.MakeRoom(disk.top, 80)
	disk.wantKept(1, 3)
	if notes := bin.TakeNotes(); len(notes) != 1 {
		t.Errorf("the notes are %v, want one about the deleted files", notes)
	}
}

func TestFilesOfUserStayWhileTheDiskHasRoom(t *testing.T) {
	disk := newSmallDisk(t)
	disk.save(1, false)
	disk.save(60, false)
	disk.save(1, false)
	disk.wantKept(0, 1, 2)

	disk.save(37, false)
	disk.wantKept(2, 3)
}
