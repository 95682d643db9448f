package sandbox

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// AllowMounts makes a process start in a mount namespace of its own, with the rights that MountLayers needs.
func AllowMounts(sys *syscall.SysProcAttr) { isolate(sys, false) }

// MountLayers mounts an overlay in a process that has started with AllowMounts. Its upper directory records changes
// as that of a Box does, so it can later be a layer of an Image. MountLayers changes the current directory.
func MountLayers(o *Overlay, at string) error {
	if err := mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, ""); err != nil {
		return err
	}
	return o.mount(at)
}

// LayerFormat names the way in which the overlays of this agent record changes. Layers of two formats do not mix.
func LayerFormat() string {
	if !isRoot() {
		return userAttributes
	}
	return attributeOption()
}
