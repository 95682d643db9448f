package sandbox

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/syntax/filename"
)

// detachedDir is a mount of a HostDir that is attached nowhere yet.
type detachedDir struct {
	HostDir
	tree *os.File
}

// detachHostDirs returns a mount of each HostDir of the image. The caller closes them.
func (o *order) detachHostDirs() ([]detachedDir, error) {
	var dirs []detachedDir
	for _, d := range o.Box.Image.HostDirs {
		tree, err := o.detach(d.Source)
		if err != nil {
			closeAll(dirs)
			return nil, d.Failure(err)
		}
		dirs = append(dirs, detachedDir{d, tree})
	}
	return dirs, nil
}

func closeAll(dirs []detachedDir) {
	for _, d := range dirs {
		d.tree.Close()
	}
}

// attachHostDirs mounts dirs at their targets in the image. It must run after pivot, so that no
// symlink in the image can lead to the host.
func (o *order) attachHostDirs(dirs []detachedDir) error {
	// An outer directory would cover an inner one that was attached before it.
	slices.SortFunc(dirs, func(a, b detachedDir) int { return strings.Compare(a.Target, b.Target) })
	for _, d := range dirs {
		if err := o.attach(d); err != nil {
			return d.Failure(err)
		}
	}
	return nil
}

// detach returns a read-only mount of a directory of the host.
func (o *order) detach(source string) (*os.File, error) {
	fd, err := o.openAsUser(source, unix.O_PATH)
	if errors.Is(err, unix.ELOOP) {
		return nil, errors.New("part of its path was just replaced by a symbolic link; hint: run the task again")
	}
	if err != nil {
		return nil, ExplainSource(err)
	}
	defer unix.Close(fd)

	if err := CheckExposure(source, o.Box.Image.Private); err != nil {
		return nil, err
	}
	return cloneMount(descriptorPath(fd), noRightsAttr|unix.MOUNT_ATTR_RDONLY)
}

// openAsUser opens a directory with the permissions of the task's user, without following symlinks.
// If root opened it, the mount would give the task a way past directories that it may not enter.
func (o *order) openAsUser(dir string, access uint64) (fd int, err error) {
	if isRoot() && o.User != nil {
		if err := o.User.joinGroups(unix.Setgroups); err != nil { // only this thread, because a starter outlives the task
			return 0, err
		}

		// These calls report no errors. If they aren't permitted, dropRights fails later too.
		uid, gid := o.ids()
		unix.Setfsgid(gid)
		unix.Setfsuid(uid)
		defer unix.Setfsgid(os.Getegid())
		defer unix.Setfsuid(0)
	}

	// The dot checks the right to enter the directory itself, and wakes an automounter.
	how := &unix.OpenHow{Flags: access | unix.O_DIRECTORY | unix.O_CLOEXEC, Resolve: unix.RESOLVE_NO_SYMLINKS}
	for {
		if fd, err = unix.Openat2(unix.AT_FDCWD, dir+"/.", how); err != unix.EINTR {
			return fd, err
		}
	}
}

// attach mounts a host directory at its target in the image. It must run after pivot.
func (o *order) attach(d detachedDir) error {
	at, err := o.makeMountPoint(d.Target)
	if errors.Is(err, unix.EROFS) {
		return fmt.Errorf("%.200s would be inside another mount, where it doesn't exist; hint: choose another path with -mount DIR:PATH", d.Target)
	}
	if err != nil {
		return err
	}

	err = unix.MoveMount(int(d.tree.Fd()), "", unix.AT_FDCWD, at, unix.MOVE_MOUNT_F_EMPTY_PATH)
	return os.NewSyscallError("move_mount", err)
}

var (
	// ownTrees are directories in which no HostDir may be mounted, at any depth. TaskDir is among
	// them because the agent reads it with its own privileges.
	ownTrees = []string{"/proc", "/sys", TaskDir}
	// ownDirs must not be covered, but may contain a HostDir.
	ownDirs = []string{"/", "/dev", "/tmp"}
)

// makeMountPoint makes a directory in the image, and returns its path without links.
func (o *order) makeMountPoint(target string) (string, error) {
	at := "/"
	reserved := func() error {
		return fmt.Errorf("%.200s resolves to %.200s, which the task needs; hint: choose another path with -mount DIR:PATH", target, at)
	}

	for name := range strings.SplitSeq(target, "/") {
		at = followToDir(filepath.Join(at, name))
		if slices.ContainsFunc(ownTrees, func(tree string) bool { return filename.Within(at, tree) }) {
			return "", reserved()
		}

		if err := o.makeDir(at); err != nil {
			return "", err
		}
	}

	if slices.Contains(ownDirs, at) {
		return "", reserved()
	}
	return at, nil
}

// followToDir resolves path if it is a symlink to a directory, and otherwise returns it unchanged.
// It reads links as text, so the links in /proc don't lead to open files.
func followToDir(path string) string {
	resolved, err := filepath.EvalSymlinks(path + "/.")
	if err != nil {
		return path
	}
	return resolved
}
