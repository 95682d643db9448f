package fsutil

import (
	"cmp"
	"path/filepath"
)

// SyncGroup makes paths and their ancestor directories durable, like SyncWithParents. It uses a
// single sync for all paths on a file system, where that is possible and cheaper.
func SyncGroup(paths []string) error { return syncByDevice(paths, SyncWithParents) }

// SyncListed makes paths durable like SyncGroup, but doesn't add their ancestor directories.
func SyncListed(paths []string) error { return syncByDevice(paths, SyncAll) }

func syncByDevice(paths []string, syncSingly func([]string) error) error {
	byDevice := map[uint64][]string{}
	devices := map[string]uint64{} // by directory
	for _, path := range paths {
		dir := filepath.Dir(path)
		device, isKnown := devices[dir]
		if !isKnown {
			device = deviceOf(dir)
			devices[dir] = device
		}
		byDevice[device] = append(byDevice[device], path)
	}

	var first error
	for device, paths := range byDevice {
		first = cmp.Or(first, syncOnDevice(paths, device != 0, syncSingly))
	}
	return first
}

func syncOnDevice(paths []string, isKnownDevice bool, syncSingly func([]string) error) error {
	if !isKnownDevice || !syncFileSystem(filepath.Dir(paths[0]), len(paths)) {
		return syncSingly(paths)
	}

	for _, path := range paths {
		if err := checkSynced(path); err != nil && !cannotSync(err) {
			return err
		}
	}
	return nil
}
