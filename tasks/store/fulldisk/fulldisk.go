// Package fulldisk lets a test fill the disk of a directory without a file system of its own. It is no part of the
// stable API.
//
// The journal and the blob store call Check before they write. Only tests call Fill.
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

// Check returns the error of a write to a full disk if path is in a filled directory.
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
