// Package sums caches the checksums of files on this host, so that an unchanged file is not read
// again.
//
// A file is considered unchanged if it has the same size, identity, modification time and change
// time. Programs can't set the change time. Two writes within one clock tick can get the same time,
// though, so a checksum is cached only if the file was older than a tick when it was read. Its file
// system must also be known to keep change times.
package sums

import (
	"crypto/sha256"
	"io"
	"io/fs"
	"maps"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/scagent/scagent/tasks/reuse/digest"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

const (
	// worthATick is the size from which it pays to wait one clock tick before reading a
	// just-written file, so that its checksum can be cached.
	worthATick = 1 << 20

	// maxUnusedDays is how long an unused checksum stays in the index.
	maxUnusedDays = 30
)

// stamp changes whenever a file is written or replaced.
type stamp struct {
	Size, Modified, Changed int64
	Device, Inode           uint64
}

// isSettled reports whether a write from now on would change the stamp.
func (s stamp) isSettled(now time.Time) bool {
	return changes.IsSettled(time.Unix(0, s.Changed), now.Add(-changes.Tick))
}

type entry struct {
	Stamp stamp
	Sum   []byte
	Day   int64 // the day of its last use
}

// Index caches checksums by path. It is safe for concurrent use.
type Index struct {
	file  string
	today int64

	mu      sync.Mutex
	entries map[string]entry
	changed bool
	trusted changes.Devices
}

// Open loads the index stored in file. If the file is missing or damaged, the index starts out
// empty.
func Open(file string) *Index {
	x := &Index{file: file, today: time.Now().Unix() / (24 * 60 * 60), entries: map[string]entry{}, trusted: changes.Devices{}}
	Load(file, &x.entries)
	return x
}

// Of returns the sum of a regular file.
func (x *Index) Of(path string) (digest.Sum, error) {
	if sum, known := x.Remembered(path); known {
		return sum, nil
	}
	return x.Learn(path, func() (digest.Sum, error) { return read(path) })
}

// Remembered returns the cached checksum of a file, if the file has not changed since it was read.
func (x *Index) Remembered(path string) (_ digest.Sum, known bool) {
	now, err := stampOf(path)
	if err != nil {
		return digest.Sum{}, false
	}
	return x.lookUp(path, now)
}

// Learn calls read, which must read the file at path and return its checksum. It caches the result,
// unless the file could later change without that being noticed.
func (x *Index) Learn(path string, read func() (digest.Sum, error)) (none digest.Sum, _ error) {
	before, err := stampOf(path)
	if err != nil {
		return none, &fs.PathError{Op: "open", Path: path, Err: err}
	}
	if before.Size >= worthATick && !before.isSettled(time.Now()) && before.isSettled(time.Now().Add(changes.Tick)) {
		time.Sleep(changes.Tick)
	}

	// Empty files aren't cached, because files in /proc report no size and change without a write.
	showsWrites := before.isSettled(time.Now()) && before.Size > 0 && !hasWriter(path)

	sum, err := read()
	if err != nil {
		return none, err
	}
	after, _ := stampOf(path)

	x.mu.Lock()
	defer x.mu.Unlock()
	if showsWrites && after == before && x.trusted.KeepsTimes(before.Device, path) {
		x.entries[path] = entry{before, sum[:], x.today}
		x.changed = true
	}
	return sum, nil
}

// Remember caches the checksum of a file that the caller has just written and dated back, provided
// that it still has that size and date. A later write is noticed at once, because it changes the date.
func (x *Index) Remember(path string, size int64, date time.Time, sum digest.Sum) {
	now, err := stampOf(path)
	isAsWritten := now.Size == size && now.Modified == date.UnixNano()
	isDatedBack := now.Modified != now.Changed
	if err != nil || !isAsWritten || !isDatedBack {
		return
	}

	x.mu.Lock()
	defer x.mu.Unlock()
	x.entries[path] = entry{now, sum[:], x.today}
	x.changed = true
}

// Forget drops the checksum of a file that no longer exists.
func (x *Index) Forget(path string) {
	x.mu.Lock()
	defer x.mu.Unlock()

	if _, found := x.entries[path]; found {
		delete(x.entries, path)
		x.changed = true
	}
}

// hasWriter reports whether a program has the file open for writing. Such a program could write
// through a memory map without updating the file's times.
func hasWriter(path string) bool {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // don't block if a pipe has replaced it
	if err != nil {
		return false
	}
	defer f.Close()

	return fsutil.HasWriter(f)
}

func (x *Index) lookUp(path string, now stamp) (_ digest.Sum, known bool) {
	x.mu.Lock()
	defer x.mu.Unlock()

	e, found := x.entries[path]
	if !found || e.Stamp != now || len(e.Sum) != sha256.Size || !x.trusted.KeepsTimes(now.Device, path) {
		return digest.Sum{}, false
	}

	if e.Day != x.today {
		e.Day = x.today
		x.entries[path] = e
		x.changed = true
	}
	return digest.Sum(e.Sum), true
}

func read(path string) (none digest.Sum, _ error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // don't block if a pipe has replaced it
	if err != nil {
		return none, err
	}
	defer f.Close()

	h := sha256.New()
	_, err = io.Copy(h, f)
	return digest.Sum(h.Sum(nil)), err
}

// Save writes the index if it has changed.
func (x *Index) Save() {
	x.mu.Lock()
	defer x.mu.Unlock()

	if x.changed {
		maps.DeleteFunc(x.entries, func(_ string, e entry) bool { return x.today-e.Day > maxUnusedDays })
		Store(x.file, x.entries)
		x.changed = false
	}
}
