package sandbox

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/scagent/scagent/tasks/syntax/filename"
)

// Project shows a directory of the Box at further paths.
type Project struct {
	// Copy is a directory that first appears at Box.Dir, on a host. It may be empty.
	Copy string
	// Shared is a directory that then appears read-only in Box.Dir, over the one with its last name. It may be empty.
	Shared string

	// Sub is the name of the directory in Box.Inside.
	Sub string
	// Paths are absolute and clean. They need not exist.
	Paths []string

	// Umask is that of the programs, in octal. Any other text changes nothing.
	Umask string

	// Private has files and directories of the host that a path must neither contain nor lie in.
	Private []string
}

var (
	// systemTrees take no project at any depth, apart from below userTrees.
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
