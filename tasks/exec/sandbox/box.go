package sandbox

import (
	"fmt"
	"os"
)

// Name is the name of the helper process that runs Main.
const Name = "sandbox"

// TaskDir is the path of the work directory in an image.
const TaskDir = "/task"

// CachesDir is the path of Image.Caches in an image.
const CachesDir = "/.scagent-caches"

// SharedCachesDir is the path of Image.SharedCaches in an image.
const SharedCachesDir = "/.scagent-shared-caches"

// LoginVariables are the environment variables that describe the user in Image.Login. The helper
// process sets them in its own environment, where the Launcher reads them.
var LoginVariables = []string{"HOME", "USER", "LOGNAME"}

// Box describes the mounts that a program sees in place of the host's files. It needs an Overlay,
// an Image or a Project. Its paths are absolute paths on the host, unless a field says otherwise.
// Several programs may run in a Box, one after the other, and each sees the changes of the earlier
// ones. The caller must call Close after the last one.
type Box struct {
	// Dir is the work directory, which must exist. Without an Image, the Overlay is mounted there,
	// and Dir may be one of its lower directories. With an Image and no Overlay, Dir is mounted at
	// TaskDir. With both, Dir is not used.
	Dir string

	Overlay *Overlay // nil: the work directory is Dir itself
	Image   *Image   // nil: the program sees the host's root directory
	Project *Project // optional; cannot be combined with an Overlay

	merged *os.File    // the top directory of the Overlay, or with a Project the root, as the last program saw it
	made   *namespaces // the last program's namespaces; nil if they cannot be joined
	joins  *namespaces // another Box's namespaces, set by Joined; if nil, each program gets new ones
}

// Overlay is a writable view of directories that stay unchanged.
type Overlay struct {
	// Lower lists the read-only directories, and needs at least one. Later ones cover earlier ones.
	Lower []string
	// Upper is an existing directory that covers Lower and receives all changes. The overlay's top
	// directory takes its owner and mode from Upper. The caller may write to it before the first
	// program, and after Close. It is never synced to disk.
	Upper string
	// Work is a scratch directory for the kernel. It must be on the same file system as Upper, but
	// not inside it, and is created if missing. The kernel leaves a directory with mode 000 in it,
	// which taskfs.RemoveAll can remove.
	Work string
}

// Image describes a container image, which replaces the program's root directory.
type Image struct {
	// Name stands for the image in messages. It may be empty.
	Name string
	// Login selects a user from the image, like USER in a Dockerfile. The program gets that user's
	// home directory and, unless the user is root, that user's name. It keeps its own uid and gid.
	// If Login is empty, the home directory is Request.Home.
	Login string
	// WorkDir is a directory in the image that is made if it is missing. It may be empty.
	WorkDir string
	// Layers lists the read-only directories of the image, and needs at least one unless there is a
	// View. Later ones cover earlier ones. Their files belong to the task's user.
	Layers []string
	// Upper receives the changes to the root, and can be a layer of later boxes. It is created if
	// missing, and never synced to disk. It defaults to a directory in Scratch.
	Upper string
	// Scratch is a directory for this Box alone, which contains the program's /tmp. It must be on
	// the same file system as Upper, but not inside it, and is created if missing. The caller
	// removes it with taskfs.RemoveAll.
	Scratch string
	// Caches, if set, is a directory that is mounted writable at CachesDir.
	Caches string
	// SharedCaches, if set, is a directory that is mounted writable at SharedCachesDir.
	SharedCaches string

	// HostDirs are mounted read-only in the image. If one cannot be mounted, the program doesn't
	// start, and the error is a *HostDirError.
	HostDirs []HostDir
	// Private lists files and directories on the host that HostDirs must not expose (see
	// CheckExposure).
	Private []string

	// KeepsTmp keeps the entries of the image's own /tmp visible in the /tmp that the Box mounts
	// over it.
	KeepsTmp bool
	// HomeLinks are relative paths. Each becomes a symlink in Request.Home to the same path in
	// TaskDir, unless the image already has a file there.
	HomeLinks []string

	view View
}

// View is a file system that the agent supplies as the lowest layer of an Image.
type View interface {
	// Attach is called with the pid of each new helper process, and returns a detached mount of the
	// file system for that process.
	Attach(helper int) (*os.File, error)
}

// SetView gives the image a View.
func (i *Image) SetView(v View) { i.view = v }

// View returns the View that was passed to SetView, or nil.
func (i *Image) View() View { return i.view }

// Tmp returns the directory of the host that programs see at /tmp.
func (i *Image) Tmp() string { return i.Scratch + "/tmp" }

// User is the user that a program runs as. If the agent isn't root, only Name is used.
type User struct {
	Name     string
	UID, GID uint32
	Groups   []uint32
}

// Inside returns the path of the work directory for the programs in the Box.
func (b *Box) Inside() string {
	if b.Image != nil {
		return TaskDir
	}
	return b.Dir
}

// Merged returns a path through which this process can reach the work directory as the last program
// left it. The path is valid until the next program starts, or until Close.
//
// With an Overlay, the last element of the path is a symlink that the caller must follow, as
// os.OpenRoot does. The result is "" if the Overlay is not mounted. Without an Overlay, the result
// is Dir, where this process doesn't see the mounts of a Project.
func (b *Box) Merged() string {
	switch {
	case b.Overlay == nil:
		return b.Dir
	case b.merged == nil:
		return ""
	}
	return descriptorPath(int(b.merged.Fd()))
}

// Root returns a path through which this process can reach the root directory that the last program
// saw. The path is valid until the next program starts, or until Close. It is "" unless the Box has
// a Project and is mounted.
func (b *Box) Root() string {
	if b.Project == nil || b.merged == nil {
		return ""
	}
	return descriptorPath(int(b.merged.Fd()))
}

// Close unmounts the Overlay, once the files that were opened through Merged are closed too. It removes nothing.
// It may be called twice, and on a nil Box.
func (b *Box) Close() {
	if b == nil {
		return
	}

	if b.made != nil {
		b.made.close()
		b.made = nil
	}
	if b.merged != nil {
		b.merged.Close()
		b.merged = nil
	}
}

func descriptorPath(fd int) string { return fmt.Sprintf("/proc/self/fd/%d", fd) }

// Unavailable says why a host cannot have overlays or images.
type Unavailable struct {
	Reason string // a few words
	Remedy string // one line; empty if no remedy is known
	Err    error  // the step that failed; may be nil
}

// Error returns the reason and the remedy.
func (u *Unavailable) Error() string {
	if u.Remedy == "" {
		return u.Reason
	}
	return u.Reason + "; " + u.Remedy
}

// Unwrap returns the error of the step that failed.
func (u *Unavailable) Unwrap() error { return u.Err }
