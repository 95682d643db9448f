//go:build unix

package journal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
	"unsafe"

	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"
)

// noDescriptor reports whether err means that the process or the system has too many open files. A
// sync itself never fails for that reason.
func noDescriptor(err error) bool { return errors.Is(err, unix.EMFILE) || errors.Is(err, unix.ENFILE) }

// releasePages drops the mapped pages of the database from the memory of the process. Otherwise each
// page that was read would stay there. The kernel keeps the pages in its cache.
func releasePages(db *bbolt.DB) {
	db.View(func(tx *bbolt.Tx) error { // a transaction keeps the mapping in place
		return release(db.Info().Data, uintptr(tx.Size()))
	})
}

func release(at, size uintptr) error {
	return unix.Madvise(unsafe.Slice(*(**byte)(unsafe.Pointer(&at)), size), unix.MADV_DONTNEED)
}

// releasePagesWhile calls open, which maps the database at path and reads all its pages, and keeps
// dropping those pages from memory while it runs. bbolt reveals the mapping's address only
// afterwards, so it is looked up in /proc. The mapping must stay in place until releasePagesWhile
// returns.
func releasePagesWhile(path string, open func()) {
	path, _ = filepath.Abs(path) // after an error, no mapping has the path
	path, _ = filepath.EvalSymlinks(path)

	done := make(chan struct{})
	go func() {
		defer close(done)
		open()
	}()

	for {
		select {
		case <-done:
			return
		case <-time.After(5 * time.Millisecond):
		}

		maps, _ := os.ReadFile("/proc/self/maps")
		for line := range strings.Lines(string(maps)) {
			var from, to uintptr
			if _, err := fmt.Sscanf(line, "%x-%x r--s", &from, &to); err == nil && path != "" && strings.HasSuffix(line, " "+path+"\n") {
				release(from, to-from)
			}
		}
	}
}
