package sandbox

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/scagent/scagent/tasks/syntax/filename"
)

// Project mounts a subdirectory of the Box's work directory at additional paths.
type Project struct {
	// Copy, if set, is a directory that is first mounted at Box.Dir. It is used only without an
	// Image.
	Copy string
	// Shared, if set, is a directory that is mounted read-only after Copy. It covers the directory
	// in Box.Dir that has the same base name.
	Shared string

	// Sub is the name of the project's directory within the work directory (Box.Inside).
	Sub string
	// Paths are where the directory is mounted. They must be absolute and clean, but need not
	// exist.
	Paths []string

	// Hidden lists directories of the host above the Paths that the programs find empty, except for
	// the project and for those in Visible and Private. It is used only without an Image.
	Hidden, Visible []string
	// Uncovered lists directories of the host or the image that stay visible even though the project is
	// mounted over them. The project must contain their mount points.
	Uncovered []string

	// Umask is the umask for the programs, in octal. An empty or invalid value is ignored.
	Umask string

	// Private lists files and directories on the host that must not overlap with any of the Paths.
	// It is used only without an Image.
	Private []string
}

var (
	// systemTrees are directories in which no project may be mounted, at any depth, except below
	// one of the userTrees.
	systemTrees = []string{
		"/bin", "/boot", "/dev", "/etc", "/gnu", "/lib", "/lib32", "/lib64", "/libx32", "/nix", "/proc", "/run", "/sbin",
		"/snap", "/sys", "/usr", "/var/run",
	}
	userTrees = []string{"/dev/shm", "/run/media", "/usr/home", "/usr/local/src", "/usr/src"}

	// systemDirs must not be covered, but may contain a project.
	systemDirs = []string{"/", "/home", "/opt", "/root", "/tmp", "/var", "/var/cache", "/var/lib", "/var/log", "/var/spool", "/var/tmp"}
)

// CheckProjectPath returns an error if a project at a path would cover files of the system. It follows no link.
func CheckProjectPath(at string, inImage bool) error {
	if !path.IsAbs(at) || path.Clean(at) != at {
		return errors.New("it is not a path of Linux")
	}

	contains := func(tree string) bool { return filename.Within(at, tree) }
	isOfUser := slices.ContainsFunc(userTrees, contains) && !slices.Contains(userTrees, at)
	isInTree := slices.ContainsFunc(systemTrees, contains) && !isOfUser
	isInTaskDir := inImage && contains(TaskDir)
	if isInTree || isInTaskDir || slices.Contains(systemDirs, at) {
		return fmt.Errorf("%.200s belongs to the system", at)
	}
	return nil
}
