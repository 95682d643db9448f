package sandbox

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// noRights are the mount flags that disable set-id bits and device files.
const noRights = unix.MS_NOSUID | unix.MS_NODEV

// mount is mount(2) with an error that names the step.
func mount(source, target, kind string, flags uintptr, options string) error {
	if err := unix.Mount(source, target, kind, flags, options); err != nil {
		return fmt.Errorf("mount %s: %w", cmp.Or(kind, source, target), err)
	}
	return nil
}

// cloneMount returns a detached copy of the mount at path and the mounts below it, with the given
// MOUNT_ATTR flags added.
func cloneMount(path string, attributes uint64) (*os.File, error) {
	fd, err := unix.OpenTree(unix.AT_FDCWD, path, unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC|unix.AT_RECURSIVE)
	if err != nil {
		return nil, fmt.Errorf("mount %s: %w", path, err)
	}
	tree := os.NewFile(uintptr(fd), path)

	// Make the copy private, because mounts that propagated from the host later would lack the
	// attributes.
	attr := &unix.MountAttr{Attr_set: attributes, Propagation: unix.MS_PRIVATE}
	if err := unix.MountSetattr(fd, "", unix.AT_EMPTY_PATH|unix.AT_RECURSIVE, attr); err != nil {
		tree.Close()
		return nil, fmt.Errorf("mount %s: %w", path, err)
	}
	return tree, nil
}

// bind mounts source at target, with the given MOUNT_ATTR flags added.
func bind(source, target string, attributes uint64) error {
	tree, err := cloneMount(source, attributes)
	if err != nil {
		return err
	}
	defer tree.Close()

	if err := unix.MoveMount(int(tree.Fd()), "", unix.AT_FDCWD, target, unix.MOVE_MOUNT_F_EMPTY_PATH); err != nil {
		return fmt.Errorf("mount %s: %w", source, err)
	}
	return nil
}

// mount mounts the overlay at an absolute path. It changes the current directory.
func (o *Overlay) mount(at string) error {
	if o == nil || len(o.Lower) == 0 {
		return errors.New("mount overlay: it has no lower directory")
	}

	if err := os.MkdirAll(o.Work, 0o700); err != nil {
		return err
	}

	// A volatile mount leaves this mark, and the kernel refuses a directory that has it.
	if err := os.RemoveAll(o.Work + "/work/incompat"); err != nil {
		return err
	}

	// Refer to the directories by descriptor number. Their paths may contain commas and colons, and
	// the options must fit into one page.
	var names []string
	for _, dir := range slices.Concat(o.Lower, []string{o.Upper, o.Work}) {
		f, err := os.OpenFile(dir, unix.O_PATH|unix.O_DIRECTORY, 0)
		if err != nil {
			return err
		}
		defer f.Close()
		names = append(names, strconv.Itoa(int(f.Fd())))
	}

	if err := os.Chdir("/proc/self/fd"); err != nil {
		return err
	}

	// Without volatile, each unmount would sync the whole file system of the upper directory.
	slices.Reverse(names)
	options := fmt.Sprintf("workdir=%s,upperdir=%s,lowerdir=%s,volatile,index=off,metacopy=off,%s",
		names[0], names[1], strings.Join(names[2:], ":"), attributeOption())
	return mount("overlay", at, "overlay", noRights, options)
}

// userAttributes is the option of an overlay in a user namespace.
const userAttributes = "userxattr"

// attributeOption returns the mount option that determines how an overlay records changes to
// directories. Only the host's root can use redirects. Without them, renaming a lower directory
// fails with EXDEV.
func attributeOption() string {
	ids, _ := os.ReadFile("/proc/self/uid_map")
	if slices.Equal(strings.Fields(string(ids)), []string{"0", "0", "4294967295"}) {
		return "redirect_dir=on"
	}
	return userAttributes
}
