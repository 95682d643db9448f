package sandbox

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// AllowMounts makes a process start in a mount namespace of its own, with the rights that MountLayers needs.
func AllowMounts(sys *syscall.SysProcAttr) { isolate(sys, false) }

// MountLayers mounts an overlay at the path at, in a process that was started with AllowMounts. The
// upper directory records changes in the same format as a Box's, so it can later be a layer of an
// Image. MountLayers changes the current directory.
func MountLayers(o *Overlay, at string) error {
	if err := mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, ""); err != nil {
		return err
	}
	return o.mount(at)
}

// LayerFormat identifies the format in which this agent's overlays record changes. Layers of
// different formats cannot be combined.
func LayerFormat() string {
	if !isRoot() {
		return userAttributes
	}
	return attributeOption()
}
