// Package fulldisk lets a test simulate a full disk for a directory, without creating a separate
// file system. The journal and the blob store call Check before they write. Only tests call Fill.
package fulldisk

import (
	"io/fs"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
)

var (
	used atomic.Bool // Fill was called, so Check has to search
	full sync.Map    // the keys are directories
)

// Fill makes Check fail for dir and everything below it, until Free. The directory need not exist.
func Fill(dir string) {
	used.Store(true)
	full.Store(filepath.Clean(dir), true)
}

// Free undoes Fill of the same directory.
func Free(dir string) { full.Delete(filepath.Clean(dir)) }

// Check returns the error that a write to a full disk would give, if path is in a directory that
// was passed to Fill. Otherwise it returns nil.
func Check(path string) error {
	if !used.Load() {
		return nil
	}

	for dir := filepath.Clean(path); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, filled := full.Load(dir); filled {
			return &fs.PathError{Op: "write", Path: path, Err: syscall.ENOSPC}
		}
	}
	return nil
}
