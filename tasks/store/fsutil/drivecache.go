package fsutil

import (
	"cmp"
	"errors"
	"os"
)

// driveCache syncs files on a system such as macOS, where fsync leaves the data in the drive's
// cache. File.Sync flushes that whole cache there, which takes milliseconds. One flush covers all
// earlier fsyncs on the same device.
type driveCache struct {
	fsync func(*os.File) error // hands a file to the drive
	flush func(*os.File) error // makes everything that the file's drive has received durable
}

// syncBatch makes files and directories durable, with one flush for each device. It returns the error for each path.
func (c *driveCache) syncBatch(paths []string) []error {
	errs := syncEach(paths, func(path string) error { return withSyncable(path, c.fsync) })

	byDevice := map[uint64][]int{} // indexes of paths
	for i, path := range paths {
		if errs[i] == nil {
			device := deviceOf(path)
			byDevice[device] = append(byDevice[device], i)
		}
	}

	for _, indexes := range byDevice {
		// Any path of the device serves for the flush, but one may have been removed since its fsync.
		var err error
		for _, i := range indexes {
			if err = withSyncable(paths[i], c.flush); !cannotSync(err) {
				break
			}
		}

		for _, i := range indexes {
			errs[i] = err
		}
	}
	return errs
}

// syncInDir makes files and their directory dir durable, and returns an error for each file. An
// error from syncing dir is reported for every file, unless dir can't be synced at all (see
// cannotSync).
func (c *driveCache) syncInDir(dir string, paths []string) []error {
	errs := c.syncBatch(append([]string{dir}, paths...))

	dirErr, errs := errs[0], errs[1:]
	if cannotSync(dirErr) {
		return errs
	}

	for i := range errs {
		errs[i] = cmp.Or(errs[i], dirErr)
	}
	return errs
}

// withSyncable opens a regular file or a directory, and calls do with it. For anything else, such
// as a pipe, it returns errors.ErrUnsupported.
func withSyncable(path string, do func(*os.File) error) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if !info.IsDir() && !info.Mode().IsRegular() {
		return &os.PathError{Op: "sync", Path: path, Err: errors.ErrUnsupported}
	}

	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return do(f)
}
