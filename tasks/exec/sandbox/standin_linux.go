package sandbox

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"

	"golang.org/x/sys/unix"
)

// inventDirs mounts a read-only tmpfs over dir, which contains only the given subdirectories and their
// parents.
func inventDirs(dir string, subs ...string) error {
	top, err := newTmpfs("755")
	if err != nil {
		return err
	}
	defer top.Close()

	for _, sub := range subs {
		if err := os.MkdirAll(descriptorPath(int(top.Fd()))+"/"+sub, 0o755); err != nil {
			return err
		}
	}

	if err := makeReadOnly(top); err != nil {
		return err
	}
	return attach(top, dir)
}

// replaceByStandIn mounts a stand-in over dir: a tmpfs with the same entries, plus one empty
// directory. added is the name of that directory.
func (o *order) replaceByStandIn(dir, added string) error {
	original, err := o.openForListing(dir)
	if err != nil {
		return err
	}
	defer original.Close()

	entries, err := original.ReadDir(-1)
	if err != nil {
		return err
	}

	mode := o.modeOfStandIn(original)
	standIn, err := newTmpfs(mode)
	if err != nil {
		return err
	}
	defer standIn.Close()

	if err := attach(standIn, dir); err != nil {
		return err
	}
	if err := unix.Mkdirat(int(standIn.Fd()), added, 0o755); err != nil {
		return os.NewSyscallError("mkdir", err)
	}

	for _, e := range entries {
		if e.Name() == added {
			continue
		}
		if err := repeatEntry(int(original.Fd()), int(standIn.Fd()), e); err != nil && !isUnusable(err) {
			return fmt.Errorf("show %.200s: %w", path.Join(dir, e.Name()), err)
		}
	}

	if mode != sharedMode {
		if err := makeReadOnly(standIn); err != nil {
			return err
		}
	}
	if dir != "/" {
		return nil
	}
	return pivot(descriptorPath(int(standIn.Fd())))
}

// openForListing opens dir so that its entries can be read. The task's user must be allowed to
// enter it, but the helper reads it with its own privileges.
func (o *order) openForListing(dir string) (*os.File, error) {
	reached, err := o.openAsUser(dir, unix.O_PATH)
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: dir, Err: err}
	}
	defer unix.Close(reached)

	fd, err := unix.Openat(reached, ".", unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, &fs.PathError{Op: "list", Path: dir, Err: err}
	}
	return os.NewFile(uintptr(fd), dir), nil
}

// sharedMode is the mode of a directory such as /tmp, in which programs expect to make files.
const sharedMode = "1777"

func (o *order) modeOfStandIn(original *os.File) string {
	const forAll = fs.ModeSticky | 0o007
	if info, err := original.Stat(); err == nil && info.Mode()&forAll == forAll {
		return sharedMode
	}
	if err := o.checkAccess(original.Name(), unix.O_RDONLY); err != nil {
		return "711"
	}
	return "755"
}

// repeatEntry makes the entry e of the directory from appear in the directory to, by a bind mount
// or a copy of a symlink. It doesn't follow symlinks or trigger an automounter.
func repeatEntry(from, to int, e fs.DirEntry) error {
	name := e.Name()
	if e.Type() == fs.ModeSymlink {
		target := make([]byte, unix.PathMax)
		n, err := unix.Readlinkat(from, name, target)
		if err != nil {
			return err
		}
		return unix.Symlinkat(string(target[:n]), to, name)
	}

	const flags = unix.OPEN_TREE_CLONE | unix.OPEN_TREE_CLOEXEC | unix.AT_RECURSIVE | unix.AT_SYMLINK_NOFOLLOW | unix.AT_NO_AUTOMOUNT
	clone, err := unix.OpenTree(from, name, flags)
	if err != nil {
		return err
	}
	defer unix.Close(clone)

	if e.IsDir() {
		err = unix.Mkdirat(to, name, 0o755)
	} else {
		err = unix.Mknodat(to, name, unix.S_IFREG|0o644, 0)
	}
	if err != nil {
		return err
	}
	return unix.MoveMount(clone, "", to, name, unix.MOVE_MOUNT_F_EMPTY_PATH)
}

// isUnusable reports whether err means that a directory entry is missing or inaccessible, so that
// the task could not have opened it anyway.
func isUnusable(err error) bool {
	return slices.Contains([]error{unix.ENOENT, unix.EACCES, unix.ENOTCONN, unix.ESTALE}, err)
}

// newTmpfs returns an empty file system that is attached nowhere. mode is octal.
func newTmpfs(mode string) (*os.File, error) {
	config, err := unix.Fsopen("tmpfs", unix.FSOPEN_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("fsopen", err)
	}
	defer unix.Close(config)

	if err := unix.FsconfigSetString(config, "mode", mode); err != nil {
		return nil, os.NewSyscallError("fsconfig", err)
	}
	if err := unix.FsconfigCreate(config); err != nil {
		return nil, os.NewSyscallError("fsconfig", err)
	}

	fd, err := unix.Fsmount(config, unix.FSMOUNT_CLOEXEC, noRightsAttr)
	if err != nil {
		return nil, os.NewSyscallError("fsmount", err)
	}
	return os.NewFile(uintptr(fd), "tmpfs"), nil
}

// makeReadOnly makes a mount read-only, without affecting the mounts below it.
func makeReadOnly(mount *os.File) error {
	attr := &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY}
	return os.NewSyscallError("mount_setattr", unix.MountSetattr(int(mount.Fd()), "", unix.AT_EMPTY_PATH, attr))
}

func attach(mount *os.File, at string) error {
	return os.NewSyscallError("move_mount", unix.MoveMount(int(mount.Fd()), "", unix.AT_FDCWD, at, unix.MOVE_MOUNT_F_EMPTY_PATH))
}
