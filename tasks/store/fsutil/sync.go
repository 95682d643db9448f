package fsutil

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"syscall"
)

// SyncAll makes files and directories durable. It syncs them concurrently, so that the disk can
// combine the work. It skips paths that are gone, that this user may not open, or whose file system
// doesn't support syncing.
func SyncAll(paths []string) error {
	if drive != nil {
		return cmp.Or(slices.DeleteFunc(drive.syncBatch(paths), cannotSync)...)
	}
	return cmp.Or(slices.DeleteFunc(syncEach(paths, syncPath), cannotSync)...)
}

// SyncInDir makes the given files in dir durable, including their directory entries, and returns an
// error for each file. Where possible, it uses a single sync for all of them. Otherwise it calls
// syncFile for each file and syncDir once.
func SyncInDir(dir string, paths []string, syncFile, syncDir func(string) error) []error {
	if isSynced := syncFileSystem(dir, len(paths)); isSynced {
		return syncEach(paths, checkSynced)
	}

	if drive != nil && len(paths) > 1 {
		return drive.syncInDir(dir, paths)
	}

	errs := syncEach(paths, syncFile)
	dirErr := syncDir(dir)
	for i := range errs {
		errs[i] = cmp.Or(errs[i], dirErr)
	}
	return errs
}

func syncEach(paths []string, syncOne func(string) error) []error {
	const atOnce = 32

	errs := make([]error, len(paths))
	turns := make(chan struct{}, atOnce)

	var syncs sync.WaitGroup
	for i, path := range paths {
		turns <- struct{}{}
		syncs.Go(func() {
			defer func() { <-turns }()
			errs[i] = syncOne(path)
		})
	}

	syncs.Wait()
	return errs
}

// SyncWithParents calls SyncAll for paths and all their ancestor directories.
func SyncWithParents(paths []string) error { return SyncAll(WithParents(paths, "")) }

// WithParents returns paths and their ancestor directories, without duplicates. It stops going up
// when it reaches top, which may be empty for no limit.
func WithParents(paths []string, top string) []string {
	all := map[string]bool{}
	for _, path := range paths {
		for !all[path] {
			all[path] = true
			if path != top {
				path = filepath.Dir(path)
			}
		}
	}
	return slices.Collect(maps.Keys(all))
}

// SyncOpen syncs an open file. Like SyncAll, it ignores errors that mean that the file can't be
// synced.
func SyncOpen(f *os.File) error {
	if err := f.Sync(); !cannotSync(err) {
		return err
	}
	return nil
}

func cannotSync(err error) bool {
	reasons := []error{fs.ErrNotExist, fs.ErrPermission, errors.ErrUnsupported, syscall.EINVAL, syscall.ENOTDIR, syscall.ELOOP}
	return slices.ContainsFunc(reasons, func(reason error) bool { return errors.Is(err, reason) })
}

func syncPath(path string) error {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return err
	case info.IsDir():
		return SyncDir(path)
	case !info.Mode().IsRegular():
		return nil
	}

	flags := os.O_RDONLY
	if runtime.GOOS == "windows" { // Windows syncs only files that are open for writing
		flags = os.O_RDWR
	}

	f, err := os.OpenFile(path, flags, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Sync()
}
