//go:build linux || darwin

package changes

import (
	"os"
	"runtime/debug"
	"time"

	"github.com/scagent/scagent/tasks/store/fsutil"
	"golang.org/x/sys/unix"
)

// TimesShowWrites reports whether every write to a file below dir updates the file's times. That
// requires a file system that is known to keep change times. It must also notice a write through a
// memory map, which TimesShowWrites tests with a temporary file in dir.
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

// writeThroughMap writes a byte to f through a memory map. It reads the byte first, because some
// file systems notice only the first access to a page.
func writeThroughMap(f *os.File) {
	page, err := unix.Mmap(int(f.Fd()), 0, 1, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return
	}
	defer unix.Munmap(page)

	// On a full disk, the write causes a memory fault.
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() { recover() }()

	if page[0] == 'a' {
		page[0] = 'b'
	}
}
