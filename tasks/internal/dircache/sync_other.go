//go:build !linux

package dircache

import (
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
)

// syncFiles returns when the files in a directory were written to the disk.
func syncFiles(dir string) error {
	return filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}

		flags := os.O_RDONLY
		if runtime.GOOS == "windows" { // Windows syncs only files that are open for writing
			flags = os.O_RDWR
		}
		f, err := os.OpenFile(path, flags, 0)
		if os.IsPermission(err) {
			return nil
		}
		if err != nil {
			return err
		}
		defer f.Close()
		return syncFile(f)
	})
}
