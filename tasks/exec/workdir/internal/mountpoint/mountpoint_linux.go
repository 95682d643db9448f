// Package mountpoint creates the directories on which projects are mounted, and removes them again.
//
// Mounting a project needs a directory at its path. If the host doesn't have one, the sandbox
// replaces the parent directory with a stand-in, and writes to the stand-in never reach the host.
// So missing directories are created for real wherever the task's user is allowed to.
//
// Removing a directory detaches every task's mounts on it, and several agents may share a host. So
// each attempt holds a shared lock on the temporary directories along its path, and the last
// attempt removes them if they are empty.
package mountpoint

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/process"
)

const (
	// temporaryMode marks a directory as a temporary mount point, in a way that other agents can
	// recognize, even after a crash.
	temporaryMode = unix.S_ISVTX | 0o755

	// These control the retries when another attempt is in the middle of removing a directory.
	mountPointTries = 100
	mountPointPause = 10 * time.Millisecond
)

// localFileSystems are the file systems on which a directory's lock is visible to everyone who uses
// it. On any other, a new mount point is never removed.
var localFileSystems = []uint32{
	unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.F2FS_SUPER_MAGIC, unix.BCACHEFS_SUPER_MAGIC,
	unix.TMPFS_MAGIC, unix.RAMFS_MAGIC, unix.OVERLAYFS_SUPER_MAGIC, unix.ECRYPTFS_SUPER_MAGIC, zfsMagic,
}

const zfsMagic = 0x2fc12fc1

// mountPoints are the temporary directories that an attempt holds, parents first.
type mountPoints struct {
	user    *process.User
	mayMake bool
	held    []*os.File
}

// Make creates the missing directories along paths, as far as u has permission, and keeps them from
// being removed until release is called.
func Make(u *process.User, paths []string) (release func()) {
	return acquire(&mountPoints{user: u, mayMake: true}, paths)
}

// Hold keeps the existing directories along paths from being removed until release is called.
func Hold(u *process.User, paths []string) (release func()) {
	return acquire(&mountPoints{user: u}, paths)
}

// acquire creates or locks the directories along paths. It ignores errors, because the sandbox
// supplies stand-ins for directories that are still missing.
func acquire(m *mountPoints, paths []string) (release func()) {
	process.AsUser(m.user, func() error {
		for _, path := range paths {
			m.acquirePath(path)
		}
		return nil
	})
	return m.release
}

func (m *mountPoints) acquirePath(path string) {
	dir := "/"
	for element := range strings.SplitSeq(path[1:], "/") {
		dir = filepath.Join(dir, element)

		err := m.acquireDir(dir)
		for tries := 1; err == unix.EWOULDBLOCK && tries < mountPointTries; tries++ {
			time.Sleep(mountPointPause)
			err = m.acquireDir(dir)
		}
		if err != nil {
			return
		}
	}
}

// acquireDir makes a directory if it is missing, and locks it if it is temporary. The error is EWOULDBLOCK if another
// attempt is removing it.
func (m *mountPoints) acquireDir(dir string) error {
	var named unix.Stat_t
	err := unix.Lstat(dir, &named)
	if err == unix.ENOENT && m.mayMake {
		if err := makeMountPoint(dir); err != nil && err != unix.EEXIST {
			return err
		}
		err = retryIfGone(unix.Lstat(dir, &named))
	}
	if err != nil || !isTemporary(&named) {
		return err
	}

	fd, err := unix.Open(dir, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return retryIfGone(err)
	}

	f := os.NewFile(uintptr(fd), dir)
	if err := lockDir(f, unix.LOCK_SH); err != nil {
		f.Close()
		return err
	}

	m.held = append(m.held, f)
	return nil
}

// makeMountPoint makes a directory, which is temporary on a local file system.
func makeMountPoint(dir string) error {
	var system unix.Statfs_t
	if err := unix.Statfs(filepath.Dir(dir), &system); err != nil {
		return err
	}

	if !slices.Contains(localFileSystems, uint32(system.Type)) {
		return unix.Mkdir(dir, 0o755)
	}
	return unix.Mkdir(dir, temporaryMode)
}

// isTemporary reports whether a file is a directory with temporaryMode, less any umask.
func isTemporary(st *unix.Stat_t) bool {
	const markBits = unix.S_IFMT | unix.S_ISVTX | 0o022
	return st.Mode&markBits == unix.S_IFDIR|unix.S_ISVTX
}

func retryIfGone(err error) error {
	if err == unix.ENOENT {
		return unix.EWOULDBLOCK
	}
	return err
}

// lockDir locks an open directory without waiting. It returns EWOULDBLOCK if the lock is taken, or
// if the directory has been removed or replaced.
func lockDir(f *os.File, how int) error {
	if err := unix.Flock(int(f.Fd()), how|unix.LOCK_NB); err != nil {
		return err
	}

	opened, err := f.Stat()
	if err != nil {
		return err
	}
	if named, err := os.Lstat(f.Name()); err != nil || !os.SameFile(opened, named) {
		return unix.EWOULDBLOCK
	}
	return nil
}

// release removes the directories that are empty, and that no other attempt holds.
func (m *mountPoints) release() {
	if len(m.held) == 0 {
		return
	}

	process.AsUser(m.user, func() error {
		for _, f := range slices.Backward(m.held) {
			if err := lockDir(f, unix.LOCK_EX); err == nil {
				unix.Rmdir(f.Name()) // fails if a task has left files in it
			}

			// Unlock explicitly. A child process that is just starting shares the descriptor, so
			// closing it wouldn't release the lock.
			unix.Flock(int(f.Fd()), unix.LOCK_UN)
		}
		return nil
	})

	for _, f := range m.held {
		f.Close()
	}
}
