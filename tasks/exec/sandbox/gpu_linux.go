package sandbox

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// mountDevices mounts the devices in the image at root, whose /dev must already be mounted. g may be nil.
func (g *GPU) mountDevices(root string) error {
	if g == nil {
		return nil
	}

	for _, device := range g.Devices {
		if err := bindFileWithParents(device, root+device); err != nil {
			return GPUFailure(err)
		}
	}
	return nil
}

func bindFileWithParents(source, target string) error {
	if err := os.MkdirAll(filepath.Dir(target), 0o755); err != nil {
		return err
	}
	return bindFile(source, target)
}

// detachDriver returns a read-only mount of a new directory with the driver's files, or nil if the
// image gets none. The caller closes it.
func (o *order) detachDriver() (*os.File, error) {
	gpu := o.Box.Image.GPU
	if !gpu.HasDriver() {
		return nil, nil
	}

	dir := o.Box.Image.Scratch + "/driver"
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	if err := mount("tmpfs", dir, "tmpfs", noRights, "mode=755,size=64k"); err != nil {
		return nil, err
	}

	for inImage, onHost := range gpu.Driver {
		if err := bindFileWithParents(onHost, dir+strings.TrimPrefix(inImage, driverDir)); err != nil {
			return nil, GPUFailure(err)
		}
	}
	return cloneMount(dir, noRightsAttr|unix.MOUNT_ATTR_RDONLY)
}

// attachDriver mounts the result of detachDriver in the image. It must run after pivot.
func (o *order) attachDriver(driver *os.File) error {
	if driver == nil {
		return nil
	}

	// A program that can't load the driver usually falls back to the CPU without a word.
	if hasOnlyMusl() {
		return GPUFailure(errors.New("NVIDIA's driver needs glibc, but the image has musl; hint: use an image that is based on Debian or Ubuntu, not on Alpine"))
	}

	if err := o.attach(detachedDir{HostDir{Target: driverDir}, driver}); err != nil {
		return GPUFailure(err)
	}
	return nil
}

// hasOnlyMusl reports whether the root directory has musl's dynamic loader, but not glibc's.
func hasOnlyMusl() bool {
	exists := func(pattern string) bool {
		matches, _ := filepath.Glob(pattern) // fails only for a bad pattern
		return len(matches) > 0
	}
	return exists("/lib/ld-musl-*.so.1") && !slices.ContainsFunc([]string{"/lib64/ld-linux*", "/lib/ld-linux*"}, exists)
}
