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

// LoginVariables describe Image.Login. The Launcher finds them in the environment of the helper process.
var LoginVariables = []string{"HOME", "USER", "LOGNAME"}

// Box says what a program sees in place of the host's files. It needs an Overlay, an Image or a Project.
// All its paths are absolute paths of the host. Several programs may run in a Box, one after the other,
// and each sees the changes of the earlier ones. The caller must call Close after the last one.
type Box struct {
	// Dir is an existing directory. Without an Image, the Overlay appears there, and Dir may be one of its lower
	// directories. With an Image and no Overlay, Dir appears at TaskDir. With both, Dir is not used.
	Dir string

	Overlay *Overlay // nil: the work directory is Dir itself
	Image   *Image   // nil: the host's root
	Project *Project // nil: none; it excludes an Overlay

	merged *os.File    // the top directory of the Overlay, or with a Project the root, as the last program saw it
	made   *namespaces // of the last program; nil: it cannot be joined
	joins  *namespaces // of another Box, see Joined; nil: each program gets new ones
}

// Overlay is a writable view of directories that stay unchanged.
type Overlay struct {
	// Lower has at least one directory. A later one covers the earlier ones.
	Lower []string
	// Upper is an existing directory that covers Lower and receives all changes. The view has its owner and
	// mode. The caller may write to it before the first program, and after Close. Nothing syncs it.
	Upper string
	// Work is a directory for the kernel, on the file system of Upper and outside of it. It is made if
	// it is missing. It gets a directory with mode 000, which workdir.RemoveAll can remove.
	Work string
}

// Image is the root directory of a program.
type Image struct {
	// Name stands for the image in messages. It may be empty.
	Name string
	// Login names a user of the image as USER in a Dockerfile does. The program gets the home and the name of that
	// user, and keeps its ids. Empty: its home is Request.Home.
	Login string
	// WorkDir is a directory in the image that is made if it is missing. It may be empty.
	WorkDir string
	// Layers has at least one directory, unless there is a View. A later one covers the earlier ones. Their files belong to the task's user.
	Layers []string
	// Upper receives the changes to the root, and can be a layer of later boxes. It is made if it is missing.
	// Nothing syncs it. Empty: a directory in Scratch.
	Upper string
	// Scratch is a directory of this Box alone, on the file system of Upper and outside of it. It holds /tmp.
	// It is made if it is missing. The caller removes it like Overlay.Work.
	Scratch string
	// Caches is a directory that appears at CachesDir, writable. It may be empty.
	Caches string
	// SharedCaches is a directory that appears at SharedCachesDir, writable. It may be empty.
	SharedCaches string

	// HostDirs appear in the image. If one cannot, the program does not start, and the error is a *HostDirError.
	HostDirs []HostDir
	// Private has the files and directories of the host that HostDirs must not show, see CheckExposure.
	Private []string

	// KeepsTmp lets the entries of the image's /tmp appear in that of the Box.
	KeepsTmp bool
	// InProject has directories of the image that appear although the Project covers them. That must have their mount points.
	InProject []string
	// HomeLinks are paths in Request.Home that lead to the same paths in TaskDir, unless the image has them.
	HomeLinks []string

	view View
}

// View is a file system that the agent supplies as the lowest layer of an Image.
type View interface {
	// Attach learns of a helper process, and returns a mount for it that is attached nowhere.
	Attach(helper int) (*os.File, error)
}

// SetView gives the image a View.
func (i *Image) SetView(v View) { i.view = v }

// View returns that of SetView, or nil.
func (i *Image) View() View { return i.view }

// Tmp returns the directory of the host that programs see at /tmp.
func (i *Image) Tmp() string { return i.Scratch + "/tmp" }

// User is the user of a program, if the agent runs as root. For other agents only the name counts.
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

// Merged returns a path at which this process finds the work directory as the last program left it. The path is valid
// until the next program starts, or until Close. With an Overlay, its last element is a link that must be followed,
// as os.OpenRoot does, and the result is "" if the Overlay is not mounted.
func (b *Box) Merged() string {
	switch {
	case b.Overlay == nil:
		return b.Dir
	case b.merged == nil:
		return ""
	}
	return descriptorPath(int(b.merged.Fd()))
}

// Root returns a path at which this process finds the root directory of the last program in a Box with a Project, or "".
// It is valid as long as that of Merged.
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
