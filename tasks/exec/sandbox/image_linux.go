package sandbox

import (
	"cmp"
	"errors"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// noRightsAttr is nosuid and nodev as mount attributes, for bind and cloneMount. noRights is the
// same as flags for mount(2).
const noRightsAttr = unix.MOUNT_ATTR_NOSUID | unix.MOUNT_ATTR_NODEV

// enterImage builds the root of an image, and makes it the root of the namespace. It returns the work
// directory if that is an overlay.
func (o *order) enterImage() (merged *os.File, err error) {
	unix.Close(binaryFile)
	os.WriteFile("/proc/self/comm", []byte("scagent"), 0) // if this fails, ps shows the number binaryFile as the name

	defer unix.Umask(unix.Umask(0))

	hostDirs, err := o.detachHostDirs()
	if err != nil {
		return nil, err
	}
	defer closeAll(hostDirs)

	root := o.Box.Image.Scratch + "/root"
	if err := o.mountRoot(root); err != nil {
		return nil, err
	}

	// No other process can change the new root yet, so these directories cannot be swapped for
	// symlinks before they are used.
	for _, name := range []string{"/dev", "/proc", "/sys", "/tmp", TaskDir} {
		if err := o.makeDir(root + name); err != nil {
			return nil, err
		}
	}

	if err := o.writeEtc(root); err != nil {
		return nil, err
	}
	if err := o.mountSystem(root); err != nil {
		return nil, err
	}
	if err := o.mountCaches(o.Box.Image.Caches, root+CachesDir); err != nil {
		return nil, err
	}
	if err := o.mountCaches(o.Box.Image.SharedCaches, root+SharedCachesDir); err != nil {
		return nil, err
	}
	if merged, err = o.mountTaskDir(root + TaskDir); err != nil {
		return nil, err
	}

	if err := pivot(root); err != nil {
		return nil, err
	}
	return merged, o.attachHostDirs(hostDirs)
}

// mountRoot mounts the layers of the image at root.
func (o *order) mountRoot(root string) error {
	lower, err := o.layersWithView()
	if err != nil {
		return err
	}

	image := o.Box.Image
	layers := Overlay{
		Lower: lower,
		Upper: cmp.Or(image.Upper, image.Scratch+"/upper"),
		Work:  image.Scratch + "/work",
	}

	if err := os.MkdirAll(root, 0o700); err != nil {
		return err
	}
	if err := os.MkdirAll(layers.Upper, 0o755); err != nil {
		return err
	}
	if err := o.giveToUser(layers.Upper); err != nil {
		return err
	}
	return layers.mount(root)
}

// makeDir makes a directory unless there is one. It replaces a link or a file.
func (o *order) makeDir(path string) error {
	if info, err := os.Lstat(path); err == nil && info.IsDir() {
		return nil
	}

	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.Mkdir(path, 0o755); err != nil {
		return err
	}
	return o.giveToUser(path)
}

// ids returns the user and the group of the task.
func (o *order) ids() (uid, gid int) {
	if isRoot() {
		return int(o.User.UID), int(o.User.GID)
	}
	return os.Geteuid(), os.Getegid()
}

func (o *order) giveToUser(path string) error {
	uid, gid := o.ids()
	return os.Lchown(path, uid, gid)
}

// mountSystem mounts /tmp, /proc, /sys and /dev.
func (o *order) mountSystem(root string) error {
	if err := o.mountTmp(root + "/tmp"); err != nil {
		return err
	}

	if err := mount("proc", root+"/proc", "proc", noRights|unix.MS_NOEXEC, ""); err != nil {
		return err
	}
	if err := bind("/sys", root+"/sys", noRightsAttr|unix.MOUNT_ATTR_RDONLY); err != nil {
		return err
	}
	return mountDev(root + "/dev")
}

// devices are the host's devices that an image has.
var devices = []string{"/null", "/zero", "/full", "/random", "/urandom", "/tty"}

// deviceLinks are the links in /dev, with their targets.
var deviceLinks = [][2]string{
	{"/fd", "/proc/self/fd"},
	{"/stdin", "/proc/self/fd/0"},
	{"/stdout", "/proc/self/fd/1"},
	{"/stderr", "/proc/self/fd/2"},
	{"/ptmx", "pts/ptmx"},
}

// mountDev mounts a minimal /dev, with its own terminals and shared memory.
func mountDev(dev string) error {
	if err := mount("tmpfs", dev, "tmpfs", noRights|unix.MS_NOEXEC, "mode=755,size=64k,nr_inodes=256"); err != nil {
		return err
	}

	for _, name := range devices {
		if err := os.WriteFile(dev+name, nil, 0o666); err != nil {
			return err
		}
		if err := mount("/dev"+name, dev+name, "", unix.MS_BIND, ""); err != nil {
			return err
		}
	}

	for _, link := range deviceLinks {
		if err := os.Symlink(link[1], dev+link[0]); err != nil {
			return err
		}
	}

	for _, name := range []string{"/pts", "/shm"} {
		if err := os.Mkdir(dev+name, 0o755); err != nil {
			return err
		}
	}

	if err := mount("devpts", dev+"/pts", "devpts", unix.MS_NOSUID|unix.MS_NOEXEC, "newinstance,ptmxmode=666,mode=620"); err != nil {
		return err
	}
	return mount("tmpfs", dev+"/shm", "tmpfs", noRights, "mode=1777")
}

// mountTaskDir mounts the work directory, and returns it if it is an overlay.
func (o *order) mountTaskDir(at string) (merged *os.File, err error) {
	if o.Box.Overlay == nil {
		return nil, bind(o.Box.Dir, at, noRightsAttr)
	}

	if err := o.Box.Overlay.mount(at); err != nil {
		return nil, err
	}
	return os.Open(at)
}

// mountCaches mounts a directory of caches, unless dir is "".
func (o *order) mountCaches(dir, at string) error {
	if dir == "" {
		return nil
	}

	if err := o.makeDir(at); err != nil {
		return err
	}
	return bind(dir, at, noRightsAttr)
}

// pivot makes root the root of the namespace, and removes all mounts of the host from it.
func pivot(root string) error {
	if err := os.Chdir(root); err != nil {
		return err
	}
	if err := unix.PivotRoot(".", "."); err != nil {
		return os.NewSyscallError("pivot_root", err)
	}
	return os.NewSyscallError("umount", unix.Unmount(".", unix.MNT_DETACH))
}
