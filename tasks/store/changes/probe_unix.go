//go:build linux || darwin

package changes

import (
	"os"
	"runtime/debug"
	"time"

	"github.com/scagent/scagent/tasks/store/fsutil"
	"golang.org/x/sys/unix"
)

// TimesShowWrites reports whether each write below a directory changes the times of its file. The file system must be known for
// that, and must note a write through a memory map, which TimesShowWrites tries in dir.
func TimesShowWrites(dir string) bool {
	if !fsutil.KeepsChangeTimes(dir) {
		return false
	}

	f, err := os.CreateTemp(dir, "probe-")
	if err != nil {
		return false
	}
	defer os.Remove(f.Name())
	defer f.Close()

	old := time.Unix(1e9, 0)
	if _, err := f.WriteString("a"); err != nil {
		return false
	}
	if err := os.Chtimes(f.Name(), old, old); err != nil {
		return false
	}
	writeThroughMap(f)

	info, err := f.Stat()
	return err == nil && !info.ModTime().Equal(old)
}

// writeThroughMap reads before it writes, because some file systems note only the first access to a page.
func writeThroughMap(f *os.File) {
	page, err := unix.Mmap(int(f.Fd()), 0, 1, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return
	}
	defer unix.Munmap(page)

	// On a full disk, the write is a fault.
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() { recover() }()

	if page[0] == 'a' {
		page[0] = 'b'
	}
}
